{{- /* `helm test` runs this pod. It prefers the token of Prometheus, because that may only view. */}}
{{- $metadata := include "evenkeel.jobMetadata" (list . "test") | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $tokenSecret := .Values.monitoring.tokenSecret | default .Values.backup.tokenSecret }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "evenkeel.name" . }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- toYaml $metadata.labels | nindent 4 }}
  annotations: {{- merge $hook ($metadata.annotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- include "evenkeel.jobSettings" . | nindent 2 }}
  containers:
    - name: health
      {{- include "evenkeel.containerSettings" . | nindent 6 }}
      args: [cluster, health, --wait-timeout=2m]
      env:
        - { name: EVENKEEL_ENDPOINTS, value: '{{ include "evenkeel.serviceHost" . }}:7401' }
        {{- include "evenkeel.clientVariables" . | nindent 8 }}
      resources:
        requests: { cpu: 50m, memory: 128Mi }
        limits: { memory: 256Mi }
      volumeMounts:
        - { name: keys, mountPath: /etc/evenkeel, readOnly: true }
  volumes:
    {{- include "evenkeel.clientKeys" (list . $tokenSecret) | nindent 4 }}
