# Deprecated: use restore.sh, which verifies the backup before it deletes a volume, and renders this job from your values.
# Makes the first volume of the Helm release `evenkeel` from a file of its backup job. It refuses a volume that has data.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-evenkeel-0
  labels:
    app.kubernetes.io/name: evenkeel
    app.kubernetes.io/instance: evenkeel
    app.kubernetes.io/component: node
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 10Gi }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: evenkeel-restore
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: restore
          image: IMAGE
          command:
            - /bin/sh
            - -ec
            - |
              cd /var/backups/evenkeel
              file=${FILE:-$(ls ????????T??????Z.backup | tail -n 1)}
              echo "restoring ${file:?the backup job has written no file}"
              evenkeel restore "$file" --data-dir /var/lib/evenkeel/data --node-id evenkeel-0
          env:
            # A file in the folder `evenkeel` of the claim, such as 20270131T081700Z.backup. By default the job's newest.
            - { name: FILE, value: '' }
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/evenkeel }
            - { name: backups, mountPath: /var/backups, readOnly: true }
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-evenkeel-0 }
        - name: backups
          persistentVolumeClaim: { claimName: evenkeel-backups }
