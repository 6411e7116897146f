# Needs the secrets `bank` and `bank-tls`; see docs/deployment.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: bank
  namespace: bank
spec:
  replicas: 3
  serviceName: bank-nodes
  # A new cluster needs a majority, so the first pod cannot become ready alone.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels:
      app: bank
  template:
    metadata:
      labels:
        app: bank
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7900"
    spec:
      serviceAccountName: bank
      enableServiceLinks: false
      # Covers the preStop delay, the handoff of grains and the shutdown timeout.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: bank
      containers:
        - name: bank
          image: akt-bank:0.3.0
          args: ["0.0.0.0:3000"]
          ports:
            - { name: http, containerPort: 3000 }
            - { name: akt, containerPort: 7100, protocol: UDP }
            - { name: admin, containerPort: 7900 }
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
            - name: AKT_NODE_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: AKT_LISTEN, value: "$(POD_IP):7100" }
            - { name: BANK_POD_SELECTOR, value: app=bank }
            # Keep it equal to `replicas`.
            - { name: AKT_EXPECTED_SIZE, value: "3" }
            - { name: AKT_JOIN_TIMEOUT, value: 4m }
            - { name: AKT_SHUTDOWN_TIMEOUT, value: 20s }
            - { name: AKT_DATA_DIR, value: /var/lib/akt }
            - { name: AKT_TLS_CA, value: /var/run/akt/tls/ca.crt }
            - { name: AKT_TLS_CERT, value: /var/run/akt/tls/tls.crt }
            - { name: AKT_TLS_KEY, value: /var/run/akt/tls/tls.key }
            - name: AKT_STORE
              valueFrom:
                secretKeyRef: { name: bank, key: store-url }
            - { name: AKT_ADMIN_LISTEN, value: "0.0.0.0:7900" }
            - name: AKT_ADMIN_TOKEN
              valueFrom:
                secretKeyRef: { name: bank, key: admin-token }
          # Allows five minutes, which is longer than AKT_JOIN_TIMEOUT.
          startupProbe:
            httpGet: { path: /startup, port: admin }
            periodSeconds: 2
            failureThreshold: 150
          readinessProbe:
            httpGet: { path: /ready, port: admin }
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: { path: /live, port: admin }
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Lets the service remove the pod before it starts to drain.
            preStop:
              sleep: { seconds: 5 }
          resources:
            requests: { cpu: 500m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/akt }
            - { name: tls, mountPath: /var/run/akt/tls, readOnly: true }
            - { name: database-ca, mountPath: /var/run/akt/database, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: bank-tls, defaultMode: 0440 }
        # Needed only if a private CA has signed PostgreSQL's certificate.
        - name: database-ca
          secret: { secretName: bank-database-ca, optional: true }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
