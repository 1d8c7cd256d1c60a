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
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that hangs would keep all later ones from starting.
      activeDeadlineSeconds: 1800
      template:
        metadata:
          labels:
            {{- include "evenkeel.releaseLabels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "evenkeel.podSettings" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "evenkeel.containerSettings" . | nindent 14 }}
              command:
                - /bin/sh
                - -ec
                # Old files are deleted only after the new one has passed the check.
                - |
                  mkdir -p "$DIRECTORY"
                  cd "$DIRECTORY"
                  file=$(date -u +%Y%m%dT%H%M%SZ).backup
                  evenkeel backup create "$file.new"
                  evenkeel backup verify "$file.new"
                  mv "$file.new" "$file"
                  ls -r ????????T??????Z.backup | tail -n +{{ add1 .Values.backup.keep }} | xargs rm -f
                  rm -f ????????T??????Z.backup.new*
              env:
                - { name: DIRECTORY, value: /var/backups/{{ $name }} }
                - { name: EVENKEEL_ENDPOINTS, value: '{{ include "evenkeel.serviceHost" . }}:7401' }
                - { name: EVENKEEL_CA, value: /etc/evenkeel/ca.crt }
                - { name: EVENKEEL_TOKEN_FILE, value: /etc/evenkeel/token }
              # The check loads the whole state.
              resources: {{- toYaml .Values.resources | nindent 16 }}
              volumeMounts:
                - { name: backups, mountPath: /var/backups }
                - { name: keys, mountPath: /etc/evenkeel, readOnly: true }
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ quote .Values.backup.claimName }} }
            - name: keys
              projected:
                defaultMode: 288 # 0440
                sources:
                  - secret:
                      name: {{ $name }}-0-tls
                      items: [{ key: ca.crt, path: ca.crt }]
                  - secret:
                      name: {{ .Values.backup.tokenSecret | default (include "evenkeel.adminSecret" .) | quote }}
                      items: [{ key: {{ empty .Values.backup.tokenSecret | ternary "admin.token" "token" }}, path: token }]
{{- end }}
