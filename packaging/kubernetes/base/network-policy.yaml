# Pods can reach only the proxy port. Probes and `kubectl port-forward` are not subject to this.
# To scrape metrics, add a rule for port 8081 from Prometheus.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: counterfoil
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: counterfoil}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector: {}
      ports:
        - {port: 8082}
