apiVersion: apps/v1
kind: Deployment
metadata:
  name: counterfoil
spec:
  # A second gateway on the volume would refuse to start.
  replicas: 1
  strategy: {type: Recreate}
  template:
    spec:
      containers:
        - name: gateway
          env:
            - {name: STORE, value: sqlite}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: counterfoil}
