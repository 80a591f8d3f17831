# Configuration of counterfoil.service. Upgrades never change this file.
# See counterfoil.yaml(5) or `counterfoil config example`.
#
# Set your API's URL below. Then start the service, and give each client an API key:
#
#     counterfoil config check /etc/counterfoil/gate.yaml
#     systemctl enable --now counterfoil
#     sudo -u counterfoil counterfoil key create --account shop --agent billing \
#         --data /var/lib/counterfoil
#
# The listen addresses come from counterfoil.socket (127.0.0.1:8080) and
# counterfoil-admin.socket (127.0.0.1:8081). Change them with `systemctl edit`.

version: 2
data: /var/lib/counterfoil

# A write is sent once for each Idempotency-Key. Without that header, it is sent every time.
undeclared: keyed

upstreams:
  default:
    url: http://127.0.0.1:9000
    # Repeated 5xx pause new writes. Name a path that fails when the API does:
    # health: /health
    # After a 5xx or a lost response, a retry waits for an operator. If the API itself
    # deduplicates every write by its key, let the gateway send that retry. The API then
    # gets other keys, so the retry of a write from before the gateway would run twice.
    # Add this only when the gateway has run for longer than your clients retry:
    # downstream_key: Idempotency-Key
    # downstream_key_for: 23h

# If your clients' SDK hides the text of application/problem+json errors:
# error_format: json

# To be told when a write needs an operator, by ntfy, Slack or your own webhook:
# notify: {format: ntfy, url: "https://ntfy.example.com/on-call"}
# console: {url: "https://console.example.com"}   # for the links in its messages
