services:
  app:
    image: app:$SET
    read_only: ${YES}
    scale: ${COUNT}
    env_file: [app.env, {path: missing.env, required: false}, {path: raw.env, format: raw}]
    environment:
      DEFAULTS: ${UNSET:-a} ${UNSET-b} ${EMPTY:-c} ${EMPTY-d} ${SET:-e}
      ALTERNATIVES: ${UNSET:+a} ${UNSET+b} ${EMPTY:+c} ${EMPTY+d} ${SET:+e}
      REQUIRED: ${SET:?no} ${EMPTY?no}
      NESTED: ${UNSET:-${EMPTY:-${SET}}}/${SET:-${UNSET:?unused}}
      BRACES: '${UNSET:-{"a":1}} ${SET:-{b}} {${SET}}'
      DOLLARS: $$SET $$$SET $ 5$ $1 $(id)
      UNSET: ${UNSET}
      NUMBER: ${UNSET:-1.10}
      CHAINED:
      FROM_PROCESS:
      REMOVED:
