# Lets the pods discover each other. They need no other access to the API server.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: bank
  namespace: bank
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: bank-discovery
  namespace: bank
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: bank-discovery
  namespace: bank
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: bank-discovery
subjects:
  - kind: ServiceAccount
    name: bank
    namespace: bank
