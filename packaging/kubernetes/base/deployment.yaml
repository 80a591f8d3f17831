# Each overlay adds the variable STORE and the volume `data`.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: counterfoil
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: counterfoil}
  template:
    metadata:
      labels: {app.kubernetes.io/name: counterfoil}
    spec:
      automountServiceAccountToken: false
      # Otherwise the Services add variables with the program's prefix, such as COUNTERFOIL_PORT.
      enableServiceLinks: false
      # Covers preStop, three readiness periods and limits.drain_timeout.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 990
        runAsGroup: 990
        fsGroup: 990
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: gateway
          image: localhost/counterfoil
          command: [counterfoil, serve, --config, /etc/counterfoil/config/gate.yaml]
          env:
            # Below the mount point, which may be world-writable. `kubectl exec` commands read it too.
            - {name: COUNTERFOIL_DATA, value: /var/lib/counterfoil/data}
          ports:
            - {name: admin, containerPort: 8081}
            - {name: proxy, containerPort: 8082}
          startupProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 2
            failureThreshold: 300 # an upgrade may migrate the store
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Lets the nodes remove the endpoint first. The gateway also waits after SIGTERM, but only
            # if its recent readiness probes were on time.
            preStop:
              sleep: {seconds: 5}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 512Mi} # twice limits.memory in gate.yaml
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/counterfoil/config, readOnly: true}
            - {name: master-key, mountPath: /etc/counterfoil/secret, readOnly: true}
            - {name: data, mountPath: /var/lib/counterfoil}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: counterfoil}
        - name: master-key
          secret: {secretName: counterfoil-master-key, defaultMode: 0440}
        - name: tmp
          emptyDir: {}
