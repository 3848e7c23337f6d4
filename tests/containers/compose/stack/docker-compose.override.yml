services:
  web:
    command: [serve]
    environment: [MODE=production]
    labels: !reset []
    ports: ["7000-7001:7000-7001"]
    volumes: ["/srv/exports:/exports"]
