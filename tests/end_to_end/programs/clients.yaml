# The store under seedstorm's own HTTP clients, with one power failure. BUG selects a bug of the store.
services:
  db:
    command: ./guest serve
    environment: [BUG]
    volumes: [data:/data]
volumes:
  data:
x-seedstorm:
  cpu: x86-64-v2
  servers: db
  port: 7000
  client: {http: {get: "GET /{key}", append: "POST /{key} {value}"}}
  workload: {clients: 2, ops: 16, keys: 1, reads: 1, appends: 1, writes: 0, cas: 0}
  run_for: 1s
  faults:
    timeline:
      - {id: power, at: 500ms, lasts: 50ms, who: db, kind: {crash: {unsynced: none}}}
