# Makes the first volume of the Helm release `evenkeel` from the newest file of its backup job. It refuses a volume that
# has data. docs/guides/kubernetes.md has the steps before and after it.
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
              newest=$(ls /var/backups/evenkeel/*.backup | tail -n 1)
              evenkeel restore "$newest" --data-dir /var/lib/evenkeel/data --node-id evenkeel-0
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
