x-seedstorm: {faults: {rate: 0.25}}
services:
  db:
    command: [serve, --port, "2"]
    entrypoint: null
    user: !reset null
    environment: {B: two, C: , D: 4}
    healthcheck: {test: ping -q, timeout: 1.5s}
    volumes: [{type: bind, source: ../other/, target: /sql}, "~/cache:/cache"]
    ulimits: {nofile: 30}
    tmpfs: ["/tmp:ro,size=1m"]
    extra_hosts: {two: "::1"}
    networks: {front: {ipv4_address: 10.2.0.2}}
    secrets: [{source: key, target: /run/secrets/token}]
    configs: [text, {source: text, target: /etc/text}]
  api:
    build: {dockerfile: Other}
    depends_on: [db]
    environment: !override {B: "2"}
    volumes: !reset []
    networks: {back: {aliases: [two, one]}}
    deploy: {replicas: 2, restart_policy: {condition: on-failure, max_attempts: 3}}
  old: !reset null
configs: {text: {content: "costs $$5"}}
