# Each node is cut off from the others in turn, so a leader appends entries that it must truncate later. All nodes are
# then killed.
seedstorm: 1
protocol: program
nodes: {client: 1, n0: 1, n1: 1, n2: 1}
params:
  containers: true
  procfile: true
  network_mode: host
  project: .
  servers: [n0, n1, n2]
  wait_for_ports: []
  client: {requests: {put: 'PUT /{key} {value}', get: 'GET /{key}'}}
params_of:
  n0:
    command: 'raft-wal 0'
    port: 7000
  n1:
    command: 'raft-wal 1'
    port: 7001
    depends_on: {n0: listening}
    start_delay: 3s
  n2:
    command: 'raft-wal 2'
    port: 7002
    depends_on: {n1: listening}
workload: {promise: linearizable, clients: 12, ops: 540, appends: 0, cas: 0, attempts: 1, deadline: 1s, timeout: 5s}
network: {latency: [100us, 1ms]}
disk: {sync: [1ms, 10ms]}
boot: {snapshot_every: 0s}
run_for: 18s
settle: 30s
faults:
  timeline:
    - {id: cut-0, at: 1s, lasts: 4s, who: n0, kind: {clog: {links: {shape: isolate, spares: [0]}}}}
    - {id: cut-1, at: 6s, lasts: 4s, who: n1, kind: {clog: {links: {shape: isolate, spares: [0]}}}}
    - {id: cut-2, at: 11s, lasts: 4s, who: n2, kind: {clog: {links: {shape: isolate, spares: [0]}}}}
    - {id: kill, at: 17s, lasts: 500ms, who: [n0, n1, n2], kind: {kill: {}}}
