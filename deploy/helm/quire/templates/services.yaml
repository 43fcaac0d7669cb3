# Gives each broker its name. Founders must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quire.name" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quire.selector" . | nindent 4 }}
  ports:
    - { name: clients, port: 9701 }
    - { name: brokers, port: 9801 }
    - { name: console, port: 9601 }
    {{- range $listener, $port := include "quire.listenerPorts" . | fromJson }}
    - { name: {{ $listener }}, port: {{ $port }} }
    {{- end }}
---
# The first address of clients, which then connect to the brokers by their own names.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quire.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
spec:
  # A session of the console belongs to one broker.
  sessionAffinity: ClientIP
  selector: {{- include "quire.selector" . | nindent 4 }}
  ports:
    - { name: clients, port: 9701 }
    - { name: console, port: 9601 }
    {{- range $listener, $port := include "quire.listenerPorts" . | fromJson }}
    - { name: {{ $listener }}, port: {{ $port }} }
    {{- end }}
