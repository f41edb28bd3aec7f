apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "coordd.name" . }}
  {{- include "coordd.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "coordd.selector" . | nindent 6 }}
