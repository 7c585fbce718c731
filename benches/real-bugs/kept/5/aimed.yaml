# etcd3 is down while the others write more than a segment of the log. It catches up in one write, which extends its
# last segment, and loses power before it has synced that write. Not every power failure tears it, so there are five.
seedstorm: 1
protocol: program
nodes: {client: 1, etcd1: 1, etcd2: 1, etcd3: 1}
params:
  containers: true
  procfile: true
  network_mode: host
  project: .
  servers: [etcd1, etcd2, etcd3]
  wait_for_ports: []
  client: {requests: {put: 'POST /v3/kv/put {"key": "{key}", "value": "{value}"}', get: 'POST /v3/kv/range {"key": "{key}"}'}}
params_of:
  etcd1:
    command: 'etcd-segments --name etcd1 --snapshot-count 50 --listen-client-urls http://127.0.0.1:12379 --advertise-client-urls http://127.0.0.1:12379 --listen-peer-urls http://127.0.0.1:12380 --initial-advertise-peer-urls http://127.0.0.1:12380 --initial-cluster etcd1=http://127.0.0.1:12380,etcd2=http://127.0.0.1:22380,etcd3=http://127.0.0.1:32380'
    port: 12379
  etcd2:
    command: 'etcd-segments --name etcd2 --snapshot-count 50 --listen-client-urls http://127.0.0.1:22379 --advertise-client-urls http://127.0.0.1:22379 --listen-peer-urls http://127.0.0.1:22380 --initial-advertise-peer-urls http://127.0.0.1:22380 --initial-cluster etcd1=http://127.0.0.1:12380,etcd2=http://127.0.0.1:22380,etcd3=http://127.0.0.1:32380'
    port: 22379
    depends_on: {etcd1: listening}
    start_delay: 3s
  etcd3:
    command: 'etcd-segments --name etcd3 --snapshot-count 50 --listen-client-urls http://127.0.0.1:32379 --advertise-client-urls http://127.0.0.1:32379 --listen-peer-urls http://127.0.0.1:32380 --initial-advertise-peer-urls http://127.0.0.1:32380 --initial-cluster etcd1=http://127.0.0.1:12380,etcd2=http://127.0.0.1:22380,etcd3=http://127.0.0.1:32380'
    port: 32379
    depends_on: {etcd2: listening}
workload: {promise: linearizable, clients: 12, ops: 1400, appends: 0, cas: 0, attempts: 1, deadline: 1s, timeout: 5s}
network: {latency: [100us, 1ms]}
disk: {sync: [1ms, 10ms]}
boot: {snapshot_every: 0s}
run_for: 14s
settle: 30s
faults:
  timeline:
    - {id: kill, at: 200ms, lasts: 2s, who: etcd3, kind: {kill: {}}}
    - {id: power-0, at: 2000ms, after: {fact: 'call fsync /seedstorm/project/etcd3.etcd/member/wal/*'}, lasts: 2s, who: etcd3, kind: {crash: {}}}
    - {id: power-1, at: 4200ms, after: {fact: 'call fsync /seedstorm/project/etcd3.etcd/member/wal/*'}, lasts: 2s, who: etcd3, kind: {crash: {}}}
    - {id: power-2, at: 6400ms, after: {fact: 'call fsync /seedstorm/project/etcd3.etcd/member/wal/*'}, lasts: 2s, who: etcd3, kind: {crash: {}}}
    - {id: power-3, at: 8600ms, after: {fact: 'call fsync /seedstorm/project/etcd3.etcd/member/wal/*'}, lasts: 2s, who: etcd3, kind: {crash: {}}}
    - {id: power-4, at: 10800ms, after: {fact: 'call fsync /seedstorm/project/etcd3.etcd/member/wal/*'}, lasts: 2s, who: etcd3, kind: {crash: {}}}
