services:
  nginx:
    image: registry.example.org/nginx:1
    restart: always
    ports: ["${PORT}:80"]
    volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro"]
    depends_on: [web]
  web:
    image: registry.example.org/shop:${TAG:-1}
    restart: always
    scale: 1
    expose: [8000]
    env_file: .env
    depends_on: &stores
      db: {condition: service_healthy}
      redis: {condition: service_started}
  worker:
    image: registry.example.org/shop:${TAG:-1}
    restart: always
    command: /worker
    env_file: .env
    depends_on: *stores
  db:
    image: registry.example.org/postgres:17
    restart: always
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: ["rows:/var/lib/postgresql/data"]
    healthcheck:
      test: pg_isready -h localhost -U shop
  redis:
    image: registry.example.org/redis:8
    restart: always
volumes:
  rows:
