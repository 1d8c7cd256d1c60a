apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "evenkeel.name" . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "evenkeel.nodeLabels" . | nindent 6 }}
