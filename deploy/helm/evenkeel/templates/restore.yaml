{{- /* One job of a restore. deploy/kubernetes/restore.sh renders each step with the values of the release. */}}
{{- with $step := (.Values.restore).step }}
{{- $name := include "evenkeel.name" $ }}
{{- if eq $step "load" }}
# The StatefulSet adopts this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.nodeLabels" $ | nindent 4 }}
spec: {{- include "evenkeel.claimSpec" $ | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore-{{ $step }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "evenkeel.releaseLabels" $ | nindent 4 }}
    app.kubernetes.io/component: restore
spec:
  backoffLimit: 0
  template:
    metadata: {{- include "evenkeel.jobMetadata" (list $ "restore") | nindent 6 }}
    spec:
      {{- include "evenkeel.jobSettings" $ | nindent 6 }}
      containers:
        - name: {{ $step }}
          {{- include "evenkeel.containerSettings" $ | nindent 10 }}
          command:
            - /bin/sh
            - -ec
            - |
              {{- $.Files.Get "files/restore-job.sh" | nindent 14 }}
          env:
            - { name: STEP, value: {{ $step }} }
            - { name: FILE, value: {{ $.Values.restore.file | default "" | quote }} }
            - { name: UNSAVED, value: {{ $.Values.restore.unsaved | default "" | quote }} }
            - { name: RUNNING, value: {{ $.Values.restore.running | default "" | quote }} }
            - { name: BACKUPS, value: /var/backups/{{ $name }} }
            - { name: DATA, value: /var/lib/evenkeel/data }
            - { name: CLUSTER_ID, value: {{ include "evenkeel.clusterId" $ | quote }} }
            - { name: PODS, value: {{ include "evenkeel.pods" $ | quote }} }
            - { name: DOMAIN, value: {{ include "evenkeel.peerDomain" $ }} }
            {{- include "evenkeel.clientVariables" $ | nindent 12 }}
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          volumeMounts:
            - { name: keys, mountPath: /etc/evenkeel, readOnly: true }
            {{- if ne $step "join" }}
            - { name: backups, mountPath: /var/backups }
            {{- end }}
            {{- if eq $step "load" }}
            - { name: data, mountPath: /var/lib/evenkeel }
            {{- end }}
      volumes:
        {{- include "evenkeel.clientKeys" (list $ $.Values.backup.tokenSecret) | nindent 8 }}
        {{- if ne $step "join" }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ quote $.Values.backup.claimName }} }
        {{- end }}
        {{- if eq $step "load" }}
        - name: data
          persistentVolumeClaim: { claimName: data-{{ $name }}-0 }
        {{- end }}
{{- end }}
