apiVersion: apps/v1
kind: Deployment
metadata:
  name: counterfoil
spec:
  replicas: 2
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: counterfoil}
      containers:
        - name: gateway
          env:
            - name: STORE
              valueFrom:
                secretKeyRef: {name: counterfoil-database, key: url}
            # For sslmode=verify-full.
            - {name: PGSSLROOTCERT, value: /etc/counterfoil/database/ca.pem}
          volumeMounts:
            - {name: database, mountPath: /etc/counterfoil/database, readOnly: true}
      volumes:
        - name: database
          secret: {secretName: counterfoil-database, defaultMode: 0440}
        # Each new pod copies the audit log from the database into it.
        - name: data
          emptyDir: {}
