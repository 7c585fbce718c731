x-base: &base {image: base, init: true}
x-more: &more {image: more, hostname: more}
services:
  scalars:
    <<: [*base, *more]
    environment: {A: 1.10, B: 010, C: 0x1F, D: True, E: yes, F: 1_000, G: 1e3, H: 1.2.3, I: -0.5, J: 09, K: 1e-7, L: 0, M: "010", N: 12345678.0, O: 1:30, P: 1e6, Q: 123456.5}
    network_mode: none
  quotes:
    <<: *base
    command: sh -c 'echo "a b"' "c \"d\" \e" '' f\ g#h \n "\t" '\n'
    entrypoint: ""
  operators:
    <<: *base
    command: one two && three
    entrypoint: run $$(id -u) `a b` 2>log
  brackets:
    <<: *base
    command: [
      "one",
    "two", three
    ]
    entrypoint: "one
    two"
    healthcheck:
      test: [
        "CMD", "true"
    ]
