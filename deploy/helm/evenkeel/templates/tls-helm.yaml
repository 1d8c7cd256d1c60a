{{- if eq .Values.tls.source "helm" }}
{{- $days := 3650 }}
{{- $caName := printf "%s-ca" (include "evenkeel.name" .) }}
{{- $ca := "" }}
{{- with (lookup "v1" "Secret" .Release.Namespace $caName).data }}
  {{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- else }}
  {{- $ca = genCA (printf "evenkeel CA %s" (randAlphaNum 8)) $days }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $caName }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
  annotations:
    # It outlives the release, as the volumes do.
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}

{{- range $pod := splitList " " (include "evenkeel.pods" .) }}
{{- $hosts := printf "%s.%s %s" $pod (include "evenkeel.peerDomain" $) (include "evenkeel.clientHosts" $) }}
{{- $addresses := include "evenkeel.clientAddresses" $ }}
{{- $issuedFor := print $ca.Cert $hosts $addresses | sha256sum }}
{{- $before := lookup "v1" "Secret" $.Release.Namespace (printf "%s-tls" $pod) }}
{{- $data := $before.data }}
{{- if ne (dig "metadata" "annotations" "evenkeel/issued-for" "" $before) $issuedFor }}
  {{- $keys := genSignedCert $pod (splitList " " $addresses | concat) (splitList " " $hosts | concat) $days $ca }}
  {{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $keys.Cert) "tls.key" (b64enc $keys.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $pod }}-tls
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
  annotations:
    # An upgrade keeps the certificate until its CA or its names change.
    evenkeel/issued-for: {{ quote $issuedFor }}
    # The pods still need it after a switch to another tls.source.
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data: {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
