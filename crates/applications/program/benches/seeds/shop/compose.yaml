x-app: &app
  build: .
  environment:
    DATABASE_URL: postgresql://postgres@db/shop?connect_timeout=2
    REDIS_URL: redis://queue?socket_timeout=2

services:
  db:
    image: postgres:15
    environment: {POSTGRES_DB: shop, POSTGRES_HOST_AUTH_METHOD: trust}
    volumes: [./schema.sql:/docker-entrypoint-initdb.d/schema.sql]
    healthcheck: {test: pg_isready -U postgres, interval: 5s}
  queue:
    image: redis:7
    command: redis-server --appendonly yes --appendfsync always
  api:
    <<: *app
    command: python3 api.py
    depends_on: {db: {condition: service_healthy}}
  worker:
    <<: *app
    command: python3 worker.py
    restart: on-failure
    depends_on: {db: {condition: service_healthy}}
  test:
    <<: *app
    command: python3 -m unittest
    depends_on: [api]
