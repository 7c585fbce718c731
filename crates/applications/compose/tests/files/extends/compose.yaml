services:
  first:
    extends: {file: lib/base.yaml, service: node}
    environment: [ID=1]
    volumes: ["./own:/own"]
  second:
    extends: first
    environment: {ID: 2}
    volumes: ["./second:/conf"]
    command: !reset null
    healthcheck: {disable: true}
