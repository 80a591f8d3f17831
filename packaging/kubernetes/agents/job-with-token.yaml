# Like job.yaml, but with a service-account token instead of an API key.
# See docs/guide/callers.md#workload-identity.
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
          command: [counterfoil, run, --gateway, "http://counterfoil.counterfoil.svc:8082", --task, ticket-49, --]
          args: [curl, -fsS, --json, '{"title": "Printer on fire"}', "https://api.example.test/tickets"]
          env:
            - {name: COUNTERFOIL_KEY_FILE, value: /var/run/counterfoil/token}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: token, mountPath: /var/run/counterfoil, readOnly: true}
      volumes:
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token, audience: counterfoil, expirationSeconds: 3600}
        - name: tmp
          emptyDir: {}
