apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: counterfoil
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: counterfoil}
