{{- if not .Values.admin.existingSecret }}
{{- $name := include "evenkeel.adminSecret" . }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $name).data }}
{{- if not $data }}
  {{- /* The formats of src/access/token.ts. */}}
  {{- $id := randBytes 32 | sha256sum | trunc 16 }}
  {{- $salt := randBytes 32 | sha256sum | trunc 32 }}
  {{- $token := printf "evk_%s_%s" $id (randBytes 32 | sha256sum) }}
  {{- $verifier := printf "sha256:%s:%s:%s" $id $salt (print $salt $token | sha256sum) }}
  {{- $data = dict "admin.token" (b64enc $token) "admin.verifier" (b64enc $verifier) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
  annotations:
    # It outlives the release, as the volumes do.
    helm.sh/resource-policy: keep
data: {{- toYaml $data | nindent 2 }}
{{- end }}
