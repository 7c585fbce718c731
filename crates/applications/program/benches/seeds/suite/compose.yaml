x-seedstorm: {fault_level: none}

x-app: &app
  depends_on: {db: {condition: service_healthy}, queue: {condition: service_started}}

services:
  db:
    command: sh postgres.seedstorm.sh
    environment: [MEGABYTES]
    volumes: [./rows.sh:/docker-entrypoint-initdb.d/rows.sh]
    healthcheck: {test: pg_isready -h db -U postgres, interval: 5s, start_period: 5m}
  queue:
    command: redis-server --protected-mode no --dir /var/lib --appendonly yes
  api: {<<: *app, command: /usr/bin/python3 api.py}
  worker: {<<: *app, command: /usr/bin/python3 worker.py}
  test:
    command: /usr/bin/python3 -m pytest -q -p no:cacheprovider
    environment: [TESTS]
    depends_on: [api, worker]
