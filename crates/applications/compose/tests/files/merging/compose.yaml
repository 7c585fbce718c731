name: Merged
x-seedstorm: {seeds: 10, faults: {kinds: [crash, pause], rate: 0.5}}
services:
  db:
    image: db:1
    command: serve --port 1
    entrypoint: [start]
    user: app
    environment: [A=1, B=2, C=3]
    healthcheck: {test: [CMD, ping], interval: 1m30s, retries: 5}
    volumes: ["data:/data", "./sql:/sql:ro", /scratch]
    ulimits: {nofile: {soft: 10, hard: 20}, memlock: -1}
    tmpfs: /run
    extra_hosts: ["one:10.1.0.1"]
    networks: [back]
    secrets: [token]
  api:
    build: ./api
    depends_on: {db: {condition: service_healthy, required: false}}
    links: ["db:database"]
    environment: {A: "1"}
    volumes: ["./a:/a"]
    networks: {back: {aliases: [one]}}
    restart: always
  old: {image: old}
volumes: {data: }
networks: {back: , front: }
secrets: {token: {file: ./token.txt}, key: {environment: FROM_PROCESS}}
