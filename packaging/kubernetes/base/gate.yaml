# To upgrade a running gateway, keep its own file: see docs/guide/upgrade.md.
version: 2

# Replace these settings with those of the file that you drilled.
upstreams:
  default:
    url: https://api.example.test
    hosts: [api.example.test]
actions:
  tickets.create:
    route: POST /tickets
    unique: {per: task}   # one ticket for each job
    may_differ: [title]   # a retried pod may reword it
# The proxy listener sends other writes every time, and a data listener once for each
# Idempotency-Key. Set `undeclared: deny` when you add a stored credential or an approval.
# Older audit entries are deleted. Without this, the log grows until the volume is full.
audit: {keep: 14d}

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
