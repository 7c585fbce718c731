services: {queue: {command: "run ${DEPTH}"}}
