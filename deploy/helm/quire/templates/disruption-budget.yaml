apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "quire.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "quire.selector" . | nindent 6 }}
