include:
  - store/store.yaml
  - {path: [queue/queue.yaml, queue/more.yaml], project_directory: ., env_file: queue/queue.env}
services:
  api: {image: "api:${VERSION}", depends_on: [store, queue], volumes: ["data:/data"]}
  queue: {hostname: changed}
