{{- if .Values.backup.enabled }}
{{- $name := include "evenkeel.name" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  {{- if include "evenkeel.isStopped" . }}
  suspend: true
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that hangs would keep all later ones from starting.
      activeDeadlineSeconds: 1800
      template:
        metadata: {{- include "evenkeel.jobMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "evenkeel.jobSettings" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "evenkeel.containerSettings" . | nindent 14 }}
              args: [backup, create, /var/backups/{{ $name }}, '--keep={{ int .Values.backup.keep }}']
              env:
                - { name: EVENKEEL_ENDPOINTS, value: '{{ include "evenkeel.serviceHost" . }}:7401' }
                {{- include "evenkeel.clientVariables" . | nindent 16 }}
              # The check of the new backup loads the whole state.
              resources: {{- toYaml .Values.resources | nindent 16 }}
              volumeMounts:
                - { name: backups, mountPath: /var/backups }
                - { name: keys, mountPath: /etc/evenkeel, readOnly: true }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ quote .Values.backup.claimName }} }
            {{- include "evenkeel.clientKeys" (list . .Values.backup.tokenSecret) | nindent 12 }}
{{- end }}
