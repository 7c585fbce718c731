x-app: &app
  build: .
  environment:
    DATABASE_URL: postgresql://postgres@db/shop?connect_timeout=10
    REDIS_URL: redis://queue?socket_timeout=30
    DB_RETRIES: 0

services:
  db:
    image: postgres:15
    environment: {POSTGRES_DB: shop, POSTGRES_HOST_AUTH_METHOD: trust}
    volumes: [./schema.sql:/docker-entrypoint-initdb.d/schema.sql]
    healthcheck: {test: pg_isready -h db -U postgres, interval: 2s}
  queue:
    image: redis:7
    command: redis-server --appendonly yes --appendfsync always --hz 1
  api:
    <<: *app
    command: python3 api.py
    depends_on: {db: {condition: service_healthy}, queue: {condition: service_started}}
  worker:
    <<: *app
    command: python3 worker.py
    depends_on: {db: {condition: service_healthy}, queue: {condition: service_started}}
  test:
    <<: *app
    command: python3 -m unittest
    depends_on: [api, worker]
