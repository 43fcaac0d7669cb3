{{- with (.Values.kafkaExternal).advertise }}
{{- range $id := untilStep 1 (int (add1 $.Values.replicas)) 1 }}
---
# Kafka's clients connect to the leader of each partition, so each broker needs an address of its own.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quire.name" $ }}-kafka-{{ $id }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quire.labels" $ | nindent 4 }}
    app.kubernetes.io/component: kafka-external
  {{- with $.Values.kafkaExternal.annotations }}
  annotations: {{- toYaml . | replace "{id}" (toString $id) | nindent 4 }}
  {{- end }}
spec:
  type: {{ $.Values.kafkaExternal.serviceType | default "LoadBalancer" }}
  # A broker that catches up is not ready, but may already lead partitions.
  publishNotReadyAddresses: true
  selector: {{- include "quire.selector" $ | nindent 4 }}
    apps.kubernetes.io/pod-index: {{ $id | toString | quote }}
  ports:
    {{- $port := $.Values.kafkaExternal.advertise | replace "{id}" (toString $id) | regexFind "[0-9]+$" }}
    - { name: external, port: {{ $port }}, targetPort: external{{ if eq ($.Values.kafkaExternal.serviceType | default "") "NodePort" }}, nodePort: {{ $port }}{{ end }} }
{{- end }}
{{- end }}
