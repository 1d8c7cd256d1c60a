# For brokers and other clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "evenkeel.name" . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "evenkeel.nodeLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 7401, targetPort: client }
---
# Gives each node its DNS name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "evenkeel.name" . }}-peers
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "evenkeel.labels" $ | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # Nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "evenkeel.nodeLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 7401, targetPort: client }
    - { name: peer, port: 7501, targetPort: peer }
