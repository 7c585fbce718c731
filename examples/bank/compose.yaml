# A program in C that moves money between two accounts in PostgreSQL. Both are installed programs, not images.
services:
  db:
    command: sh db.sh
    healthcheck: {test: pg_isready -U postgres, interval: 1s}
  teller:
    command: ./teller
    depends_on: {db: {condition: service_healthy}}
    x-seedstorm: {exempt: kill}
