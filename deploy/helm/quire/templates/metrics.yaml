{{- $labels := merge (include "quire.labels" . | fromYaml) .Values.metrics.labels }}
{{- if .Values.metrics.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "quire.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- merge (dict "app.kubernetes.io/component" "headless") (include "quire.selector" . | fromYaml) | toYaml | nindent 6 }}
  endpoints:
    - port: console
      {{- if include "quire.hasProcesses" . }}
      path: /machine/metrics
      honorLabels: true
      {{- end }}
      interval: {{ .Values.metrics.interval }}
      {{- if include "quire.isSecure" . }}
      scheme: https
      tlsConfig:
        serverName: {{ include "quire.host" . }}
        ca:
          secret: { name: {{ include "quire.adminSecret" . | quote }}, key: ca.crt }
      {{- with .Values.metrics.tokenSecret }}
      authorization:
        credentials: { name: {{ . | quote }}, key: token }
      {{- end }}
      {{- end }}
      # The alerts and the dashboard expect these labels. The address of a pod changes with every restart, but its name does not.
      relabelings:
        - { targetLabel: job, replacement: quire }
        - { targetLabel: cluster, replacement: "{{ .Release.Namespace }}/{{ include "quire.name" . }}" }
        - { targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}
{{- if .Values.metrics.alerts }}
{{- $groups := (fromYaml .Values.metrics.alerts).groups | required "metrics.alerts has no groups of rules; use --set-file metrics.alerts=deploy/alerts.yml" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "quire.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
