# A sharded service as an autoscaled Deployment (docs/guides/workers.md). IMAGE is the image of your service. It passes
# WORKER_ID, WORKER_ADDRESS and RELEASE to joinCluster, and answers /readyz on port 8080 by worker.ready.
# The nodes need the rule sub=system:serviceaccount:NAMESPACE:carts=broker:{kubernetes.io.pod.name} (docs/guides/secure.md).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: carts
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: carts
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: carts }
  # A release that fails a few seconds after its trial stops the rollout too.
  minReadySeconds: 15
  strategy:
    rollingUpdate: { maxSurge: 25%, maxUnavailable: 0 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: carts }
    spec:
      serviceAccountName: carts
      enableServiceLinks: false
      terminationGracePeriodSeconds: 50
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
                  matchLabels: { app.kubernetes.io/name: carts }
      containers:
        - name: worker
          image: IMAGE
          env:
            - name: WORKER_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: RELEASE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['pod-template-hash']" } }
            # With IPv6 pods: 'http://[$(POD_IP)]:8080'
            - { name: WORKER_ADDRESS, value: 'http://$(POD_IP):8080' }
            - { name: EVENKEEL_ENDPOINTS, value: 'evenkeel.$(NAMESPACE).svc:7401' }
            - { name: EVENKEEL_CA, value: /etc/evenkeel/ca.crt }
            - { name: EVENKEEL_TOKEN_FILE, value: /etc/evenkeel/token }
          ports:
            - { name: http, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          resources:
            requests: { cpu: 250m, memory: 256Mi }
            limits: { memory: 1Gi }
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
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: carts
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: carts }
  minReplicas: 2
  maxReplicas: 16
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: Utilization, averageUtilization: 70 } }
