name: other
services:
  store: {image: "store:${VERSION}", environment: [SIZE, "PROJECT=${COMPOSE_PROJECT_NAME}"], volumes: ["./conf:/conf"]}
volumes: {data: }
