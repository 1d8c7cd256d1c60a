# A program in any language behind `evenkeel sidecar` (docs/guides/sidecar.md). IMAGE is the image of your program, and
# EVENKEEL_IMAGE that of evenkeel. It needs Kubernetes 1.29 or later.
# The nodes need the rule sub=system:serviceaccount:NAMESPACE:visits=broker:{kubernetes.io.pod.name} (docs/guides/secure.md).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: visits
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: visits
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: visits }
  # A release that fails a few seconds after its trial stops the rollout too.
  minReadySeconds: 15
  strategy:
    rollingUpdate: { maxSurge: 25%, maxUnavailable: 0 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: visits }
    spec:
      serviceAccountName: visits
      enableServiceLinks: false
      # A stop needs 40 s at most, besides --stop-wait and --linger.
      terminationGracePeriodSeconds: 110
      securityContext:
        runAsNonRoot: true
        # On OpenShift, leave these two ids out.
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      # The loss of one machine should not take all workers.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: visits }
      # Kubernetes stops such a container last, so the program still answers the hooks of the hand-over.
      initContainers:
        - name: program
          image: IMAGE
          restartPolicy: Always
          env:
            - { name: PORT, value: '8000' }
            - { name: EVENKEEL_SIDECAR, value: 'http://127.0.0.1:8080' }
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
          # The sidecar cannot end a program that hangs. Only a command in the pod reaches 127.0.0.1, so use one of your image.
          # This probe also ends a program whose threads are all busy for a minute.
          livenessProbe:
            exec: { command: [curl, -fsS, 'http://127.0.0.1:8000/evenkeel-hooks/health'] }
            timeoutSeconds: 10
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
      containers:
        - name: sidecar
          image: EVENKEEL_IMAGE
          args:
            - sidecar
            # With IPv6 pods: [$(POD_IP)] to advertise, and [::] to listen.
            - --listen=0.0.0.0:8080
            - --advertise=$(POD_IP)
            - --probe-listen=0.0.0.0:8081
            - --program-port=8000
            - --resource=visits
            - --shards=256
            - --key-pattern=^/visits/([^/?]+)
            - --release=$(RELEASE)
            # Set this to the time of your longest answer.
            - --stop-wait=60s
            # The Service still sends requests for a few seconds after SIGTERM.
            - --linger=4s
          env:
            - name: EVENKEEL_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: RELEASE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['pod-template-hash']" } }
            - { name: EVENKEEL_ENDPOINTS, value: 'evenkeel.$(NAMESPACE).svc:7401' }
            - { name: EVENKEEL_CA, value: /etc/evenkeel/ca.crt }
            - { name: EVENKEEL_TOKEN_FILE, value: /etc/evenkeel/token }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: probes, containerPort: 8081 }
          readinessProbe:
            httpGet: { path: /readyz, port: probes }
            periodSeconds: 2
          resources:
            requests: { cpu: 250m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: keys, mountPath: /etc/evenkeel, readOnly: true }
      volumes:
        - name: keys
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: { name: evenkeel-0-tls, items: [{ key: ca.crt, path: ca.crt }] }
              - serviceAccountToken: { audience: evenkeel, path: token }
