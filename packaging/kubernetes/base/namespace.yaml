apiVersion: v1
kind: Namespace
metadata:
  name: counterfoil
  labels:
    pod-security.kubernetes.io/enforce: restricted
