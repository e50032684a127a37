{{/* Names the StatefulSet and its service, and is thus part of every node's address. */}}
{{- define "objectstore.name" -}}
{{- $name := .Values.fullnameOverride | default .Release.Name -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) -}}
{{- fail (printf "%q cannot name the nodes: set fullnameOverride to at most 52 small letters, digits and hyphens, with a letter first" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "objectstore.selector" -}}
app.kubernetes.io/name: kontiki-objectstore
app.kubernetes.io/instance: {{ include "objectstore.name" . | quote }}
{{- end -}}

{{- define "objectstore.labels" -}}
{{ include "objectstore.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}
