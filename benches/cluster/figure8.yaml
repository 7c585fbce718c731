# Figure 8 of the Raft paper, as clients see it. README.md says how to run it.
# Without the word commit-old-term in the start lines, the scenario holds.
seedstorm: 1
protocol: program
nodes: {client: 1, n0: 1, n1: 1, n2: 1}
params:
  containers: true
  network_mode: host
  project: .
  servers: [n0, n1, n2]
  wait_for_ports: []
  client: {requests: {put: 'PUT /{key} {value}', get: 'GET /{key}'}}
  facts: {won: became leader}
params_of:
  n0: {command: './raft 7000 7000,7001,7002 one-entry commit-old-term', port: 7000}
  n1: {command: './raft 7001 7000,7001,7002 one-entry commit-old-term', port: 7001}
  n2: {command: './raft 7002 7000,7001,7002 one-entry commit-old-term', port: 7002}
workload:
  {promise: linearizable, clients: 12, ops: 210, keys: 4, appends: 0, cas: 0, attempts: 1, deadline: 1s, timeout: 5s}
network: {latency: [100us, 1ms]}
disk: {sync: [1ms, 10ms]}
run_for: 7s
faults:
  anchored: 0%
  timeline:
    # Slow links lengthen the time in which a leader has sent its old entries, but not yet its no-op.
    - id: slow
      at: 500ms
      lasts: 6s
      kind: {delay: {by: [0ms, 40ms], links: {cut: [{from: [n0, n1, n2], to: [n0, n1, n2]}]}}}
    # n0 is always the first leader. Clients still reach it, so it collects entries that no other node has.
    - id: first
      at: 500ms
      lasts: 1100ms
      kind: {partition: {links: {cut: [{from: [n0], to: [n1, n2]}, {from: [n1, n2], to: [n0]}]}}}
    # Its successor writes a no-op of a later term, which no other node gets.
    - id: second
      at: 500ms
      after: {fact: won}
      who: {fact: won}
      lasts: 3s
      kind: {partition: {links: {shape: isolate}}}
    # n0 wins again, and acknowledges some old entries. Then the successor returns, wins, and replaces them.
    - id: third
      at: 1600ms
      after: {fact: won, plus: 350ms}
      who: {fact: won}
      lasts: 4s
      kind: {partition: {links: {shape: isolate}}}
