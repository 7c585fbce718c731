# Test this store with `seedstorm gate`, and measure it with `seedstorm sweep`.
seedstorm: 1
protocol: program
nodes: {client: 1, node0: 1, node1: 1}
params:
  containers: true
  network_mode: host
  project: .
  project_file: Procfile
  env: {PYTHONDONTWRITEBYTECODE: '1'}
  servers: [node0, node1]
  wait_for_ports: []
  client:
    requests:
      put: 'PUT /{key} {value}'
      get: 'GET /{key}'
  fault_level: cluster
  exempt: [kill]
params_of:
  node0:
    command: '/usr/bin/python3 store.py 7000'
    port: 7000
  node1:
    command: '/usr/bin/python3 store.py 7001'
    port: 7001
    depends_on: {node0: listening}
    start_delay: 3s
workload:
  promise: linearizable
  clients: 12
  ops: 480
  keys: 4
  appends: 0
  cas: 0
  value_bytes: {one_of: [8, 8, 1000]}
  attempts: 1
  deadline: 1s
  timeout: 5s
network: {latency: [100us, 1ms]}
disk: {sync: [1ms, 10ms]}
boot: {snapshot_every: 0s}
run_for: 16s
