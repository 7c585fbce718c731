# Test this store with `seedstorm gate`, and measure it with `seedstorm sweep`.
seedstorm: 1
protocol: program
nodes: {client: 1, db: 1}
params:
  containers: true
  procfile: true
  network_mode: host
  project: .
  project_file: Procfile
  servers: [db]
  wait_for_ports: []
  client:
    transactions:
      isolation: read-committed
      protocol: postgres
  fault_level: cluster
params_of:
  db:
    command: './postgres.sh 5432'
    port: 5432
workload:
  clients: 12
  ops: 480
  keys: {one_of: [2, 4]}
  transactions: {appends_per_key: {one_of: [4, 4, 16]}, promise: repeatable-read}
  attempts: 1
  deadline: 1s
  timeout: 5s
network: {latency: [20us, 100us]}
disk: {sync: [20us, 100us]}
boot: {snapshot_every: 0s}
run_for: 16s
