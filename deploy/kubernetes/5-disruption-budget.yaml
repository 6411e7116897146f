# Evicts one pod at a time, so that each can hand off its grains and its vote.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: bank
  namespace: bank
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app: bank
