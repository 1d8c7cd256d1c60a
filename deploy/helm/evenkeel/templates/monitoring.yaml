{{- $name := include "evenkeel.name" . }}
{{- with .Values.monitoring }}
{{- if .serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (include "evenkeel.labels" $ | fromYaml) .labels | toYaml | nindent 4 }}
spec:
  # This service also has the nodes that are not ready.
  selector:
    matchLabels:
      {{- include "evenkeel.releaseLabels" $ | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: client
      scheme: https
      interval: {{ .interval }}
      tlsConfig:
        serverName: {{ include "evenkeel.serviceHost" $ }}
        ca: { secret: { name: {{ $name }}-0-tls, key: ca.crt } }
      {{- with .tokenSecret }}
      authorization:
        credentials: { name: {{ quote . }}, key: token }
      {{- end }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ quote .job }} }
        # A pod keeps its name, but not its address.
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}

{{- if .rules }}
{{- $rules := $.Files.Get "files/alerts.yml" | replace `job="evenkeel"` (printf "job=%q" .job) }}
{{- with .manualUrl }}
  {{- $rules = replace "runbook_url: " (printf "runbook_url: %s/" (trimSuffix "/" .)) $rules }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (include "evenkeel.labels" $ | fromYaml) .labels | toYaml | nindent 4 }}
spec: {{- fromYaml $rules | toYaml | nindent 2 }}
{{- end }}
{{- end }}
