{{- if gt (int .Values.nodes) 1 -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "objectstore.name" . | quote }}
  labels: {{- include "objectstore.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "objectstore.selector" . | nindent 6 }}
{{- end }}
