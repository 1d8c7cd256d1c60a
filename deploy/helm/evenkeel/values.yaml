# docs/guides/kubernetes.md explains these values, and how to change the number of nodes.

image:
  # Required. Build the Dockerfile, and push the image to a registry that your cluster can read.
  repository: ''
  # The chart's appVersion by default. Put it in quotes: YAML reads 1.0 as 1.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# Three survive one failure, and five survive two. A change also needs `evenkeel member add` or `member remove`.
replicas: 3
# An upgrade that lowers `replicas` is refused unless this has the new number too. Remove the members first.
shrinkTo: 0

# The name of the StatefulSet by default. It is stored in the volumes, so it cannot change.
clusterId: ''

# Kubernetes does not let these change after the installation.
storage:
  size: 10Gi
  # The cluster's default class by default.
  className: ''

# The memory is enough for 10,000 shards. The CPU is the least to start with: request 500m for 200 workers or brokers.
# docs/guides/deploy.md has other sizes.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 1Gi }

tls:
  # Each pod has its keys in the secret POD-tls. Who writes it:
  #   helm          the chart, from a CA of its own. It reads the cluster to keep the keys, so not for `helm template`
  #   cert-manager  cert-manager
  #   secrets       you, with the keys ca.crt, tls.crt and tls.key
  source: helm
  # Further DNS names or IPv4 addresses by which clients reach the nodes, such as a load balancer's.
  hosts: []
  # A secret whose ca.crt the nodes trust instead of the one in POD-tls. certManager.issuerRef needs it.
  caSecret: ''
  certManager:
    # A CA issuer for evenkeel alone, as { name, kind }. By default the chart makes one.
    issuerRef: {}
    duration: 2160h

admin:
  # A secret with admin.verifier and admin.token, as `evenkeel security init` writes them. By default the chart makes one.
  existingSecret: ''

service:
  type: ClusterIP
  annotations: {}

# 0.0.0.0, or [::] for pods with IPv6 addresses.
listenHost: 0.0.0.0

# Whether pods that cannot be spread start anyway (preferred) or wait (required). `required` needs a machine for each
# node, and three zones.
spread:
  zones: preferred
  nodes: preferred

networkPolicy:
  # Only the nodes may reach the peer port.
  enabled: true
  # Who may reach the client port, as in `from` of a NetworkPolicy. Everybody by default.
  clients: []

# These need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  rules: false
  # The labels by which your Prometheus selects them.
  labels: {}
  # Each cluster needs a job of its own.
  job: evenkeel
  interval: 15s
  # A secret whose key `token` has the role view.
  tokenSecret: ''
  # Serve /metrics without credentials instead.
  openMetrics: false
  # The address of your copy of the package, for the links of alerts to the manual.
  manualUrl: ''

backup:
  enabled: false
  # Required: the PersistentVolumeClaim that takes the files.
  claimName: ''
  schedule: '17 * * * *'
  # The number of files to keep. The claim needs room for one more.
  keep: 48
  # A secret whose key `token` has the role admin. The first admin token by default.
  tokenSecret: ''

# deploy/kubernetes/restore.sh sets these.
restore:
  # Stops all nodes, and suspends the backups.
  stopNodes: false
  # The job to render: check, load or join.
  step: ''
  # A file in the folder of the backups. The newest by default.
  file: ''
  # The pods whose state may stay unsaved, with spaces between them.
  unsaved: ''
  # The pods that Kubernetes calls running. A job that cannot reach one stops the restore.
  running: ''

# Further options of `evenkeel serve`, such as --audit-log=-, and what they need.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# For the pods of backups, restores and `helm test`, these override podAnnotations and podLabels. Use them to keep a mesh's
# sidecar out, which would keep a job from ending.
jobs:
  podAnnotations: {}
  podLabels: {}

# These apply to the nodes, and to the pods of backups, restores and `helm test`. Of `affinity`, those get only nodeAffinity.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ''

# With these, the pods meet the Pod Security Standard "restricted". On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
