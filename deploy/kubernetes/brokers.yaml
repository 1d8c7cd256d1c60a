# Three reference brokers for the Helm release `evenkeel` in the same namespace: a pattern for your own brokers.
# docs/guides/kubernetes.md says how to make their secrets and to name your image.
apiVersion: v1
kind: Service
metadata:
  name: brokers
spec:
  clusterIP: None
  # A broker's name works while it catches up.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: broker }
  ports:
    - { name: records, port: 7601 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: broker
spec:
  replicas: 3
  serviceName: brokers
  # After an outage, the first broker may need the last one to get in sync.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: broker }
  template:
    metadata:
      labels: { app.kubernetes.io/name: broker }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Four minutes for preStop, and then the hand-over.
      terminationGracePeriodSeconds: 300
      securityContext:
        runAsNonRoot: true
        # On OpenShift, leave these three ids out.
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # Unlike the spread over zones, this rule also works on machines without a zone label.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: broker }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: broker }
      # The pods share one template, so each mounts the secrets of all brokers. Only `copy-keys` and `renew-keys` see that
      # volume, and they pass on this broker's files. A subPath could select those files too, but would hide renewals.
      initContainers:
        - name: copy-keys
          image: IMAGE
          command:
            - /bin/sh
            - -ec
            - &copy |
              umask 077
              mkdir -p "/etc/evenkeel/tls/$POD_NAME"
              cd /etc/all-keys
              for file in ca.crt can-stop "$POD_NAME" "tls/$POD_NAME"/*; do
                cmp -s "$file" "/etc/evenkeel/$file" && continue
                cp -f "$file" /etc/evenkeel/.new
                mv -f /etc/evenkeel/.new "/etc/evenkeel/$file"
              done
          env: &copy-env
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          resources: &copy-resources
            requests: { cpu: 5m, memory: 16Mi }
            limits: { memory: 64Mi }
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: &copy-mounts
            - { name: keys, mountPath: /etc/all-keys, readOnly: true }
            - { name: own-keys, mountPath: /etc/evenkeel }
      containers:
        - name: broker
          image: IMAGE
          args:
            - broker
            - run
            - --id=$(POD_NAME)
            - --cluster-id=evenkeel
            - --data-dir=/var/lib/evenkeel/data
            - --listen=0.0.0.0:7601
            # DNS keeps the old address of a restarted pod for a while. With IPv6 pods: [$(POD_IP)], and [::] to listen.
            - --advertise=$(POD_IP)
            - --probe-listen=0.0.0.0:7602
            - --zone=$(ZONE)
            - --token-file=/etc/evenkeel/$(POD_NAME)
            - --tls-dir=/etc/evenkeel/tls/$(POD_NAME)
            # If the brokers run without TLS now, first roll out `accept` together with --insecure.
            - --copy-tls=require
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            # Kubernetes 1.35 and later copy this label from the node. Without it, each broker is a zone of its own.
            - name: ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: EVENKEEL_ENDPOINTS, value: 'evenkeel.$(NAMESPACE).svc:7401' }
            - { name: EVENKEEL_CA, value: /etc/evenkeel/ca.crt }
          ports:
            - { name: records, containerPort: 7601 }
            - { name: probes, containerPort: 7602 }
          livenessProbe:
            httpGet: { path: /livez, port: probes }
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready means in sync, so a rolling restart and the disruption budget wait for the copies.
          readinessProbe:
            httpGet: { path: /readyz, port: probes }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - -c
                  - evenkeel broker can-stop "$POD_NAME" --wait-timeout 4m --token-file /etc/evenkeel/can-stop
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext: *confined
          volumeMounts:
            - { name: data, mountPath: /var/lib/evenkeel }
            - { name: own-keys, mountPath: /etc/evenkeel, readOnly: true }
        - name: renew-keys
          image: IMAGE
          command:
            - /bin/sh
            - -c
            # A shell runs its trap during `wait`, but not during `sleep`. The script of `copy-keys` is $0.
            - trap 'exit 0' TERM; while true; do sleep 10 & wait; sh -ec "$0"; done
            - *copy
          env: *copy-env
          resources: *copy-resources
          securityContext: *confined
          volumeMounts: *copy-mounts
      volumes:
        - name: own-keys
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: keys
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: { name: evenkeel-0-tls, items: [{ key: ca.crt, path: ca.crt }] }
              - secret: { name: broker-tokens }
              # One for each replica.
              - secret:
                  name: broker-0-tls
                  items:
                    - { key: ca.crt, path: tls/broker-0/ca.crt }
                    - { key: tls.crt, path: tls/broker-0/tls.crt }
                    - { key: tls.key, path: tls/broker-0/tls.key }
              - secret:
                  name: broker-1-tls
                  items:
                    - { key: ca.crt, path: tls/broker-1/ca.crt }
                    - { key: tls.crt, path: tls/broker-1/tls.crt }
                    - { key: tls.key, path: tls/broker-1/tls.key }
              - secret:
                  name: broker-2-tls
                  items:
                    - { key: ca.crt, path: tls/broker-2/ca.crt }
                    - { key: tls.crt, path: tls/broker-2/tls.crt }
                    - { key: tls.key, path: tls/broker-2/tls.key }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: broker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: broker }
---
# The port for records also asks for a certificate. Add your producers and consumers here.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: broker
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: broker }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 7601 }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: broker }
