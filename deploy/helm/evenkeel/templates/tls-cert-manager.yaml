{{- if eq .Values.tls.source "cert-manager" }}
{{- $name := include "evenkeel.name" . }}
{{- $issuer := .Values.tls.certManager.issuerRef }}
{{- if not $issuer }}
{{- $issuer = dict "name" $name }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $name }} CA
  duration: 87600h
  # Not the secret of `tls.source: helm`, which outlives its release and has a key of another kind.
  secretName: {{ $name }}-issuer-ca
  # Certificates must stay valid when the CA is renewed.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
spec:
  ca: { secretName: {{ $name }}-issuer-ca }
{{- end }}

{{- range $pod := splitList " " (include "evenkeel.pods" .) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $pod }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
spec:
  commonName: {{ $pod }}
  uris: ['evenkeel://{{ include "evenkeel.clusterId" $ }}/member/{{ $pod }}']
  dnsNames:
    - {{ $pod }}.{{ include "evenkeel.peerDomain" $ }}
    {{- include "evenkeel.clientHosts" $ | splitList " " | toYaml | nindent 4 }}
  ipAddresses: {{ include "evenkeel.clientAddresses" $ | splitList " " | toJson }}
  usages: [digital signature, server auth, client auth]
  duration: {{ $.Values.tls.certManager.duration }}
  secretName: {{ $pod }}-tls
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: {{- toYaml $issuer | nindent 4 }}
{{- end }}
{{- end }}
