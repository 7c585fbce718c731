# A store and its test. BUG selects a bug of the store.
services:
  db:
    command: ./guest serve
    environment: [BUG]
    volumes: [data:/data]
    healthcheck:
      test: [CMD, ./guest, probe, localhost]
  test:
    command: ./guest count db 6
    depends_on:
      db: {condition: service_healthy}
volumes:
  data:
x-seedstorm:
  cpu: x86-64-v2
