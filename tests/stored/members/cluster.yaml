# Test this store with `seedstorm gate`, and measure it with `seedstorm sweep`.
seedstorm: 1
protocol: program
nodes: {client: 1, node0: 1, node1: 1, node2: 1}
params:
  containers: true
  procfile: true
  network_mode: host
  project: .
  project_file: Procfile
  env: {PYTHONDONTWRITEBYTECODE: '1'}
  servers: [node0, node1, node2]
  wait_for_ports: []
  client:
    requests:
      put: 'PUT /{key} {value}'
      get: 'GET /{key}'
  membership:
    remove: 'curl -sf -d {port} 127.0.0.1:{leader}/remove'
    add: 'sh -c ''curl -sf -d {port} 127.0.0.1:{leader}/add && echo {leader}'''
  fault_level: cluster
  failover: none
  exempt: [kill]
params_of:
  node0:
    command: 'sh -c ''/usr/bin/python3 store.py 7000 $REJOIN'''
    port: 7000
  node1:
    command: '/usr/bin/python3 store.py 7001'
    port: 7001
    depends_on: {node0: listening}
    start_delay: 3s
  node2:
    command: '/usr/bin/python3 store.py 7002'
    port: 7002
    depends_on: {node1: listening}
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
