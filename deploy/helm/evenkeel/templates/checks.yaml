{{- /* Renders nothing. It stops an installation whose pods could never start, or that would cost the quorum. */}}
{{- $name := include "evenkeel.name" . }}
{{- $namespace := .Release.Namespace }}

{{- if not .Values.image.repository }}
  {{- fail "image.repository is missing: build the Dockerfile, push the image, and add --set image.repository=REGISTRY/evenkeel" }}
{{- end }}
{{- if contains ":" (base .Values.image.repository) }}
  {{- fail (printf "image.repository is %s: give the tag as image.tag" .Values.image.repository) }}
{{- end }}
{{- if hasPrefix "sha256:" (include "evenkeel.imageTag" .) }}
  {{- fail "image.tag is only a digest: write it as TAG@sha256:DIGEST" }}
{{- end }}
{{- if not (regexMatch "^[0-9]+([.][0-9]+)?[GT]i?$" (toString .Values.storage.size)) }}
  {{- fail (printf "storage.size is %v: give it in Gi or Ti, such as 10Gi" .Values.storage.size) }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]*$" $name) }}
  {{- fail (printf "a service cannot have the name %s: choose a release name that begins with a letter and has no dot" $name) }}
{{- end }}
{{- if gt (len $name) 45 }}
  {{- fail (printf "the name %s has more than 45 characters: choose a shorter release name" $name) }}
{{- end }}
{{- if and (or .Values.backup.enabled (.Values.restore).step) (not .Values.backup.claimName) }}
  {{- fail "backup.claimName is missing: name the PersistentVolumeClaim that takes the backups" }}
{{- end }}
{{- if and (eq .Values.tls.source "cert-manager") .Values.tls.certManager.issuerRef (not .Values.tls.caSecret) }}
  {{- fail "cert-manager would make the nodes trust the root above your issuer, so every CA below that root could name admins: set tls.caSecret to a secret whose ca.crt is the issuer's own certificate" }}
{{- end }}
{{- with .Values.monitoring }}
  {{- if and .serviceMonitor (not .tokenSecret) (not .openMetrics) }}
    {{- fail "Prometheus may not read /metrics: set monitoring.tokenSecret, or monitoring.openMetrics=true" }}
  {{- end }}
{{- end }}

{{- /* Without a cluster, as in `helm template`, even a list comes back empty. */}}
{{- if lookup "v1" "Service" $namespace "" }}
  {{- if and (eq .Values.tls.source "cert-manager") (not (.Capabilities.APIVersions.Has "cert-manager.io/v1")) }}
    {{- fail "tls.source is cert-manager, but the cluster has no cert-manager" }}
  {{- end }}
  {{- if and (or .Values.monitoring.serviceMonitor .Values.monitoring.rules) (not (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1")) }}
    {{- fail "monitoring.serviceMonitor and monitoring.rules need the Prometheus Operator, which the cluster lacks" }}
  {{- end }}

  {{- /* Unlike the StatefulSet, this list keeps its length while a restore has stopped the nodes. */}}
  {{- $before := dig "data" "members" "" (lookup "v1" "ConfigMap" $namespace (printf "%s-members" $name)) | splitList "," | len }}
  {{- $replicas := int .Values.replicas }}
  {{- if and (gt $replicas 0) (lt $replicas $before) (ne $replicas (int .Values.shrinkTo)) }}
    {{- fail (printf "replicas would fall from %d to %d, but members without a pod still count towards the quorum. Keep replicas=%d, or run `evenkeel member remove` for them and add --set shrinkTo=%d" $before $replicas $before $replicas) }}
  {{- end }}

  {{- $annotations := dig "metadata" "annotations" dict (lookup "v1" "Secret" $namespace (printf "%s-0-tls" $name)) }}
  {{- if and (ne .Values.tls.source "helm") (hasKey $annotations "evenkeel/issued-for") (not (hasKey $annotations "helm.sh/resource-policy")) }}
    {{- fail "Helm would delete the keys that an earlier chart has made: upgrade with tls.source=helm first, and change it afterwards. If you manage these secrets yourself, annotate them with helm.sh/resource-policy=keep" }}
  {{- end }}

  {{- $needed := dict }}
  {{- with .Values.tls.caSecret }}
    {{- $_ := set $needed . (list "ca.crt") }}
  {{- end }}
  {{- if eq .Values.tls.source "secrets" }}
    {{- range splitList " " (include "evenkeel.pods" .) }}
      {{- $_ := set $needed (printf "%s-tls" .) (empty $.Values.tls.caSecret | ternary (list "ca.crt" "tls.crt" "tls.key") (list "tls.crt" "tls.key")) }}
    {{- end }}
  {{- end }}
  {{- with .Values.admin.existingSecret }}
    {{- $isForBackups := and $.Values.backup.enabled (not $.Values.backup.tokenSecret) }}
    {{- $_ := set $needed . (ternary (list "admin.verifier" "admin.token") (list "admin.verifier") $isForBackups) }}
  {{- end }}
  {{- if and .Values.backup.enabled .Values.backup.tokenSecret }}
    {{- $_ := set $needed .Values.backup.tokenSecret (append (get $needed .Values.backup.tokenSecret | default list) "token") }}
  {{- end }}
  {{- range $secret, $keys := $needed }}
    {{- $data := (lookup "v1" "Secret" $namespace $secret).data | default dict }}
    {{- range $keys }}
      {{- if not (hasKey $data .) }}
        {{- fail (printf "the namespace %s needs a secret %s with %s" $namespace $secret (join ", " $keys)) }}
      {{- end }}
    {{- end }}
  {{- end }}

  {{- if and .Release.IsInstall (not .Values.storage.className) }}
    {{- $hasDefault := false }}
    {{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items }}
      {{- range $key, $value := .metadata.annotations }}
        {{- $hasDefault = or $hasDefault (and (hasSuffix "/is-default-class" $key) (eq $value "true")) }}
      {{- end }}
    {{- end }}
    {{- if not $hasDefault }}
      {{- fail "the cluster has no default StorageClass: set storage.className" }}
    {{- end }}
  {{- end }}
{{- end }}
