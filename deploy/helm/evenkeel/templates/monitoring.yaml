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
        ca: { secret: { name: {{ include "evenkeel.caSecret" $ | quote }}, key: ca.crt } }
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
{{- $rules := $.Files.Get "files/alerts.yml" }}
{{- with .manualUrl }}
  {{- $rules = replace "runbook_url: " (printf "runbook_url: %s/" (trimSuffix "/" .)) $rules }}
{{- end }}
{{- $groups := (fromYaml $rules).groups }}
{{- range $group := $groups }}
  {{- range $rule := $group.rules }}
    {{- /* The routes of an AlertmanagerConfig match only alerts with its namespace, which `by (job)` drops. */}}
    {{- $_ := set $rule.labels "namespace" $.Release.Namespace }}
    {{- /* So a rule must not fire for another cluster. Only the chart's own scrape is sure to have this job. */}}
    {{- if $.Values.monitoring.serviceMonitor }}
      {{- $selected := regexReplaceAll `\bevenkeel_\w+` $rule.expr `${0}{job="evenkeel"}` }}
      {{- /* Joins that selector with one that the series had already. */}}
      {{- $_ := set $rule "expr" (replace "}{" "," $selected) }}
    {{- end }}
    {{- $_ := set $rule "expr" (replace `job="evenkeel"` (printf "job=%q" $.Values.monitoring.job) $rule.expr) }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (include "evenkeel.labels" $ | fromYaml) .labels | toYaml | nindent 4 }}
spec:
  groups:
    {{- toYaml $groups | nindent 4 }}
    {{- if $.Values.backup.enabled }}
    {{- $cronJob := printf `{namespace=%q,cronjob="%s-backup"}` $.Release.Namespace $name }}
    # From kube-state-metrics. A job that has never succeeded has no time of its last success.
    - name: evenkeel-backup-job
      rules:
        - alert: EvenkeelBackupJobFailing
          expr: >-
            max by (cronjob) (kube_cronjob_status_last_schedule_time{{ $cronJob }})
            > max by (cronjob) (kube_cronjob_status_last_successful_time{{ $cronJob }}
            or 0 * kube_cronjob_status_last_schedule_time{{ $cronJob }})
          for: 1h
          labels: { severity: warning, namespace: {{ quote $.Release.Namespace }} }
          annotations:
            summary: The backup job has been failing for an hour
            description: Read the log of its last pod.
            runbook_url: {{ with .manualUrl }}{{ trimSuffix "/" . }}/{{ end }}docs/guides/kubernetes.md#back-up
    {{- end }}
{{- end }}
{{- end }}
