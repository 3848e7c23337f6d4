# Order, networks, ports and mounts.
services:
  db:
    image: postgres:17
    container_name: database
    restart: unless-stopped
    networks:
      back:
        aliases: [sql]
    volumes:
      - rows:/var/lib/postgresql/data
      - /scratch
    secrets: [db-password]
    healthcheck:
      test: [CMD-SHELL, "test -s /run/secrets/db-password"]
      interval: 1s

  migrate:
    image: ghcr.io/example/shop:2
    networks: [back]
    depends_on:
      db:
        condition: service_healthy

  web:
    image: ghcr.io/example/shop:2
    command: serve --slowly
    hostname: shop
    networks: [default, back]
    extra_hosts: ["mail:192.0.2.25"]
    ports:
      - 8080:80
      - 127.0.0.1:5353:53/udp
      - { target: 9000, published: "9001" }
    tmpfs: /cache
    environment:
      MODE: development
    labels: [dropped=yes]
    volumes:
      - ./conf:/etc/shop:ro
      - ./my uploads:/uploads
      - ./former:/exports
      - { type: volume, source: rows, target: /rows, read_only: true }
    configs:
      - { source: page, target: /etc/index.html }
    depends_on:
      migrate:
        condition: service_completed_successfully

  debug:
    build: .
    profiles: [debug]

networks:
  back:
volumes:
  rows:
secrets:
  db-password:
    file: password.txt
configs:
  page:
    file: site/index.html
