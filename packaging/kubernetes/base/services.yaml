apiVersion: v1
kind: Service
metadata:
  name: counterfoil
spec:
  selector: {app.kubernetes.io/name: counterfoil}
  # MCP sessions and run reports are in one gateway's memory.
  sessionAffinity: ClientIP
  ports:
    - {name: proxy, port: 8082, targetPort: proxy}
---
# Headless, so that Prometheus finds each gateway.
apiVersion: v1
kind: Service
metadata:
  name: counterfoil-admin
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: counterfoil}
  ports:
    - {name: admin, port: 8081, targetPort: admin}
