{{/* The name of the StatefulSet and of the clients' service. All other names begin with it. */}}
{{- define "evenkeel.name" -}}
{{ .Release.Name }}{{ if not (contains "evenkeel" .Release.Name) }}-evenkeel{{ end }}
{{- end }}

{{- define "evenkeel.clusterId" -}}
{{ .Values.clusterId | default (include "evenkeel.name" .) }}
{{- end }}

{{- define "evenkeel.adminSecret" -}}
{{ .Values.admin.existingSecret | default (printf "%s-admin" (include "evenkeel.name" .)) }}
{{- end }}

{{/* The secret whose ca.crt clients trust. */}}
{{- define "evenkeel.caSecret" -}}
{{ .Values.tls.caSecret | default (printf "%s-0-tls" (include "evenkeel.name" .)) }}
{{- end }}

{{/* Not empty while a restore keeps the nodes stopped. With --reuse-values, `restore` may be missing. */}}
{{- define "evenkeel.isStopped" -}}
{{ if (.Values.restore).stopNodes }}true{{ end }}
{{- end }}

{{/* The pods that have keys, with spaces between them. The first always has: clients take the CA from its secret. */}}
{{- define "evenkeel.pods" -}}
{{ range $i := until (max 1 .Values.replicas | int) }}{{ if $i }} {{ end }}{{ include "evenkeel.name" $ }}-{{ $i }}{{ end }}
{{- end }}

{{/* As many pods as the schema allows. The pod template names them all, so that scaling restarts no node. */}}
{{- define "evenkeel.possiblePods" -}}
{{ range $i := until 7 }}{{ if $i }} {{ end }}{{ include "evenkeel.name" $ }}-{{ $i }}{{ end }}
{{- end }}

{{/* A pod's DNS name is its name, a dot and this. */}}
{{- define "evenkeel.peerDomain" -}}
{{ include "evenkeel.name" . }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "evenkeel.serviceHost" -}}
{{ include "evenkeel.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The names by which clients reach any node, with spaces between them. localhost is for `kubectl port-forward`. */}}
{{- define "evenkeel.clientHosts" -}}
{{- $name := include "evenkeel.name" . }}
{{- $host := include "evenkeel.serviceHost" . }}
{{- $own := list $name (printf "%s.%s" $name .Release.Namespace) $host (printf "%s.cluster.local" $host) "localhost" }}
{{- $names := concat $own .Values.tls.hosts | uniq }}
{{- range splitList " " (include "evenkeel.clientAddresses" .) }}
  {{- $names = without $names . }}
{{- end }}
{{- join " " $names }}
{{- end }}

{{/* The same for IP addresses, which a certificate lists apart from names. */}}
{{- define "evenkeel.clientAddresses" -}}
127.0.0.1 ::1{{ range .Values.tls.hosts }}{{ if regexMatch "^[0-9.]+$" . }} {{ . }}{{ end }}{{ end }}
{{- end }}

{{- define "evenkeel.releaseLabels" -}}
app.kubernetes.io/name: evenkeel
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "evenkeel.labels" -}}
{{ include "evenkeel.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "evenkeel.nodeLabels" -}}
{{ include "evenkeel.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* What the pods of the nodes and of the jobs share. */}}
{{- define "evenkeel.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The `metadata` of the pod of a job. It takes a list of the root context and the component. */}}
{{- define "evenkeel.jobMetadata" -}}
{{- $root := first . }}
{{- $own := include "evenkeel.releaseLabels" $root | fromYaml | merge (dict "app.kubernetes.io/component" (last .)) -}}
{{- $jobs := $root.Values.jobs | default dict -}}
labels: {{- merge $own ($jobs.podLabels | default dict) $root.Values.podLabels | toYaml | nindent 2 }}
{{- with merge dict ($jobs.podAnnotations | default dict) ($root.Values.podAnnotations | default dict) }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* A job runs where a node may run. The rules about other pods stay with the nodes, or they would keep a job off every machine. */}}
{{- define "evenkeel.jobSettings" -}}
{{ include "evenkeel.podSettings" . }}
{{- with (.Values.affinity).nodeAffinity }}
affinity:
  nodeAffinity: {{- toYaml . | nindent 4 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
restartPolicy: Never
{{- end }}

{{/* A number from a file or from --reuse-values is a float, which would print as 2.0260301e+07. */}}
{{- define "evenkeel.imageTag" -}}
{{- $tag := .Values.image.tag }}
{{- if has (kindOf $tag) (list "int64" "float64") }}{{ int64 $tag }}
{{- else }}{{ $tag | default .Chart.AppVersion }}
{{- end }}
{{- end }}

{{- define "evenkeel.containerSettings" -}}
image: "{{ .Values.image.repository }}:{{ include "evenkeel.imageTag" . }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* The variables of a job that calls the cluster. It mounts "evenkeel.clientKeys" at /etc/evenkeel. */}}
{{- define "evenkeel.clientVariables" -}}
- { name: EVENKEEL_CA, value: /etc/evenkeel/ca.crt }
- { name: EVENKEEL_TOKEN_FILE, value: /etc/evenkeel/token }
{{- end }}

{{/* It takes a list of the root context and the secret with the token, which is empty for the first admin token. */}}
{{- define "evenkeel.clientKeys" -}}
{{- $root := first . -}}
{{- $tokenSecret := index . 1 -}}
- name: keys
  projected:
    defaultMode: 288 # 0440
    sources:
      - secret:
          name: {{ include "evenkeel.caSecret" $root | quote }}
          items: [{ key: ca.crt, path: ca.crt }]
      - secret:
          name: {{ $tokenSecret | default (include "evenkeel.adminSecret" $root) | quote }}
          items: [{ key: {{ empty $tokenSecret | ternary "admin.token" "token" }}, path: token }]
{{- end }}

{{/* The `spec` of a node's claim. */}}
{{- define "evenkeel.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ .Values.storage.size }} }
{{- end }}
