{{- $name := include "evenkeel.name" . }}
{{- $domain := include "evenkeel.peerDomain" . }}
{{- $members := list }}
{{- range splitList " " (include "evenkeel.pods" .) }}
  {{- $members = append $members (printf "%s=%s.%s:7501" . . $domain) }}
{{- end }}
{{- $peerNames := list }}
{{- range splitList " " (include "evenkeel.possiblePods" .) }}
  {{- $peerNames = append $peerNames (printf "%s=%s.%s" . . $domain) }}
{{- end }}
# Running nodes take the members from their log. This list stays out of the pod template, so scaling restarts no node.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" . | nindent 4 }}
data:
  members: {{ join "," $members }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" . | nindent 4 }}
spec:
  replicas: {{ if include "evenkeel.isStopped" . }}0{{ else }}{{ .Values.replicas }}{{ end }}
  serviceName: {{ $name }}-peers
  # No pod is ready without a quorum, so none may wait for another to start. An update still replaces one at a time.
  podManagementPolicy: Parallel
  # Lets clients return to a restarted node before the next one stops.
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "evenkeel.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "evenkeel.nodeLabels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "evenkeel.podSettings" . | nindent 6 }}
      {{- /* The scheduler ignores all soft spread constraints on a machine without a zone label, but not this rule. */}}
      {{- $affinity := deepCopy (.Values.affinity | default dict) }}
      {{- $apart := $affinity.podAntiAffinity | default dict }}
      {{- $preferred := "preferredDuringSchedulingIgnoredDuringExecution" }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "evenkeel.nodeLabels" . | fromYaml)) }}
      {{- $_ := set $apart $preferred (append (get $apart $preferred | default list) (dict "weight" 100 "podAffinityTerm" $term)) }}
      affinity: {{- set $affinity "podAntiAffinity" $apart | toYaml | nindent 8 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $rule := dict "topology.kubernetes.io/zone" .Values.spread.zones "kubernetes.io/hostname" .Values.spread.nodes }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ eq $rule "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          {{- if eq $rule "required" }}
          # With fewer zones or machines than this, each takes only one pod. It does not depend on `replicas`, so scaling restarts no node.
          minDomains: {{ eq $key "kubernetes.io/hostname" | ternary 7 3 }}
          {{- end }}
          labelSelector:
            matchLabels: {{- include "evenkeel.nodeLabels" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: evenkeel
          {{- include "evenkeel.containerSettings" . | nindent 10 }}
          args:
            - serve
            - --node-id=$(POD_NAME)
            - --cluster-id={{ include "evenkeel.clusterId" . }}
            - --listen={{ .Values.listenHost }}:7401
            - --peer-listen={{ .Values.listenHost }}:7501
            # The root of a volume belongs to root, and may have lost+found.
            - --data-dir=/var/lib/evenkeel/data
            # Forms a cluster only if every member has an empty volume.
            - --initial-cluster-state=new
            - --tls-dir=/etc/evenkeel/$(POD_NAME)
            # Identifies the members if their certificates have no URI, which Helm cannot write.
            - --peer-names={{ join "," $peerNames }}
            - --admin-verifier-file=/etc/evenkeel/admin.verifier
            {{- if .Values.monitoring.openMetrics }}
            - --open-metrics
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: EVENKEEL_MEMBERS
              valueFrom: { configMapKeyRef: { name: {{ $name }}-members, key: members } }
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: client, containerPort: 7401 }
            - { name: peer, containerPort: 7501 }
          # A node checks its whole log before it listens.
          startupProbe:
            httpGet: { path: /livez, port: client }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          # A node that has no quorum, or waits to be added, is alive: a restart would not help.
          livenessProbe:
            httpGet: { path: /livez, port: client }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: client }
            periodSeconds: 2
            timeoutSeconds: 2
            # Outlasts an election.
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/evenkeel }
            - { name: keys, mountPath: /etc/evenkeel, readOnly: true }
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        # Pods share one template, so each has the keys of all. A subPath would select its own, but hides renewals.
        - name: keys
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret:
                  name: {{ include "evenkeel.adminSecret" . | quote }}
                  items: [{ key: admin.verifier, path: admin.verifier }]
              {{- range $i, $pod := splitList " " (include "evenkeel.possiblePods" .) }}
              - secret:
                  name: {{ $pod }}-tls
                  optional: {{ gt $i 0 }}
                  items:
                    {{- range $.Values.tls.caSecret | empty | ternary (list "ca.crt" "tls.crt" "tls.key") (list "tls.crt" "tls.key") }}
                    - { key: {{ . }}, path: {{ $pod }}/{{ . }} }
                    {{- end }}
              {{- with $.Values.tls.caSecret }}
              - secret:
                  name: {{ quote . }}
                  items: [{ key: ca.crt, path: {{ $pod }}/ca.crt }]
              {{- end }}
              {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec: {{- include "evenkeel.claimSpec" . | nindent 8 }}
