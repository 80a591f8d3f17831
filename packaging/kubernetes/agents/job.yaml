# Each pod is a new attempt of the task that the API key is bound to.
apiVersion: batch/v1
kind: Job
metadata:
  name: ticket-49
  namespace: agents
spec:
  backoffLimit: 6 # about 10 minutes of retries, which must outlast an outage plus probe.settle
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: agent
          image: localhost/my-agent # replace with an image that has your agent and counterfoil
          command: [counterfoil, run, --gateway, "http://counterfoil.counterfoil.svc:8082", --]
          args: [curl, -fsS, --json, '{"title": "Printer on fire"}', "https://api.example.test/tickets"]
          env:
            - name: COUNTERFOIL_KEY
              valueFrom:
                secretKeyRef: {name: ticket-49, key: key}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
