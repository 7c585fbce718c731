services:
  root: {build: {dockerfile: Node}, init: true, stop_grace_period: 1h2m, env_file: node.env}
  node:
    extends: {service: root}
    build: ./src
    command: run
    volumes: ["./conf:/conf:ro"]
    healthcheck: {test: [CMD-SHELL, "true"]}
