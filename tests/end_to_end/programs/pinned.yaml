# One run with a job, a health check, a kill, a power failure, an anchor and restarts with and without a snapshot.
services:
  migrate:
    command: ./guest fork say child then times 20 pid then sleep 10
  db:
    command: ./guest warm-up then read /data/new /data/count then serve
    volumes: [data:/data]
    depends_on:
      migrate: {condition: service_completed_successfully}
    healthcheck:
      test: [CMD, ./guest, probe, localhost, then, append, /tmp/health, "healthy\n"]
    x-seedstorm:
      logs: [/tmp/health]
  test:
    command: ./guest count db 25
    depends_on:
      db: {condition: service_healthy}
volumes:
  data:
x-seedstorm:
  cpu: x86-64-v2
  run_for: 4s
  faults:
    timeline:
      - {id: kill, at: 0s, after: {fact: return write /data/new, nth: 3}, lasts: 500ms, who: db, kind: {kill: {}}}
      - {id: power, at: 1s, after: {fact: call fsync /data/new}, lasts: 50ms, who: db, kind: {crash: {unsynced: none}}}
