# Replace this upstream and action with your own.
upstreams:
  default:
    url: https://api.example.test
    hosts: [api.example.test]
actions:
  tickets.create: {route: POST /tickets}

# Change this to `deny` when you add a stored credential or an approval.
undeclared: record
accounts: {from: key}
# Headers that may differ between a job's pods. Any other makes its retry a new write.
tokens: {ignore_headers: [Time-Zone]}

# The rest must agree with deployment.yaml.
proxy:
  listen: 0.0.0.0:8082
# The kubelet probes the admin listener. network-policy.yaml closes it to pods.
admin: 0.0.0.0:8081
insecure: true
store: "${STORE}"
data: "${COUNTERFOIL_DATA}"
master_key:
  file: /etc/counterfoil/secret/master.key
limits: {memory: 256MiB, drain_timeout: 30s}
