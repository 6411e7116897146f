# The application's HTTP API, on the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: bank
  namespace: bank
spec:
  selector:
    app: bank
  ports:
    - { name: http, port: 80, targetPort: http }
---
# Gives each pod a DNS name, even while it joins or drains.
apiVersion: v1
kind: Service
metadata:
  name: bank-nodes
  namespace: bank
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: bank
  ports:
    - { name: akt, port: 7100, targetPort: akt, protocol: UDP }
    - { name: admin, port: 7900, targetPort: admin }
