{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "evenkeel.name" . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "evenkeel.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7501 }]
      from:
        - podSelector:
            matchLabels: {{- include "evenkeel.nodeLabels" . | nindent 14 }}
    - ports: [{ port: 7401 }]
      {{- with .Values.networkPolicy.clients }}
      from:
        # The backups.
        - podSelector:
            matchLabels: {{- include "evenkeel.releaseLabels" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
