services: {queue: {image: queue, volumes: ["./spool:/spool"]}}
