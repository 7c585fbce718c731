services:
  db:
    command: redis-server --protected-mode no --save ""
    ports: ["6379:6379"]
