{{- $name := include "objectstore.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name | quote }}
  labels: {{- include "objectstore.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes have to reach each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "objectstore.selector" . | nindent 4 }}
  ports:
    - { name: control, port: 9854 }
    - { name: monitoring, port: 9860 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-s3
  labels: {{- include "objectstore.labels" . | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "objectstore.selector" . | nindent 4 }}
  ports:
    - { name: s3, port: {{ .Values.service.port }}, targetPort: s3 }
