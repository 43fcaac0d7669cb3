apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quire.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
data:
  quire.yaml: | {{- include "quire.settings" . | nindent 4 }}
