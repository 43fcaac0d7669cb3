{{- include "quire.check" . -}}
{{- $name := include "quire.name" . -}}
{{- $isSecure := include "quire.isSecure" . -}}
{{- $hasCertManager := eq .Values.tls.source "cert-manager" -}}
{{- /* With --reuse-values, a release of an older chart lacks this section and its defaults. */ -}}
{{- $tiering := .Values.tiering | default dict -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
  annotations:
    quire/founders: {{ .Values.founders | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  ordinals: { start: 1 }
  # No founder is ready before all of them run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels: {{- include "quire.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "quire.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- merge (dict "quire/settings" (include "quire.settings" . | sha256sum) "kubectl.kubernetes.io/default-container" "broker") .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "quire.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      # SIGTERM hands leadership over, syncs and closes; only a broker that hangs is killed.
      terminationGracePeriodSeconds: 30
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "quire.selector" . | fromYaml)) }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $apart | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $apart) | toYaml | nindent 12 }}
          {{- end }}
      {{- if .Values.rackLabel }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.rackLabel | quote }}
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "quire.selector" . | nindent 14 }}
      initContainers:
        - name: read-rack
          {{- include "quire.container" . | nindent 10 }}
          command:
            - node
            - --input-type=module
            - --eval
            - | {{- .Files.Get "files/read-rack.mjs" | trim | nindent 14 }}
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: RACK_LABEL, value: {{ .Values.rackLabel | quote }} }
            - { name: NODE_EXTRA_CA_CERTS, value: /run/quire/api/ca.crt }
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: api, mountPath: /run/quire/api, readOnly: true }
            - { name: rack, mountPath: /run/quire/rack }
      {{- end }}
      containers:
        - name: broker
          {{- include "quire.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - | {{- .Files.Get "files/start-broker.sh" | trim | nindent 14 }}
          env:
            - { name: QUIRE_NODE_ID, valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } } }
            {{- if .Values.nodeIsMachine }}
            - { name: QUIRE_MACHINE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            {{- else if eq .Values.antiAffinity "preferred" }}
            - { name: SHARED_NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            {{- end }}
            - { name: FIRST_POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: POD_HOST, value: "{{ $name }}-$(QUIRE_NODE_ID).{{ include "quire.domain" . }}" }
            - { name: QUIRE_ADVERTISE, value: "$(POD_HOST):9701" }
            - { name: QUIRE_PEER_ADVERTISE, value: "$(POD_HOST):9801" }
            {{- with (.Values.kafkaExternal).advertise }}
            - { name: QUIRE_KAFKA_EXTERNAL_ADVERTISE, value: {{ replace "{id}" "$(QUIRE_NODE_ID)" . | quote }} }
            {{- end }}
            {{- if (.Values.kafkaExternal).tlsSecret }}
            - { name: QUIRE_KAFKA_EXTERNAL_CERT_FILE, value: /run/quire/kafka-external/tls.crt }
            - { name: QUIRE_KAFKA_EXTERNAL_KEY_FILE, value: /run/quire/kafka-external/tls.key }
            {{- end }}
            - { name: FOUNDERS, value: {{ .Values.founders | quote }} }
            - { name: FOUNDER_PEERS, value: {{ include "quire.founders" (dict "root" . "port" 9801 "hasIds" true) | quote }} }
            - { name: FOUNDER_ADDRESSES, value: {{ include "quire.founders" (dict "root" . "port" 9801) | quote }} }
            {{- if $isSecure }}
            {{- $authority := ternary "broker-$(QUIRE_NODE_ID).ca.crt" "ca.crt" $hasCertManager }}
            - { name: QUIRE_TLS_CERT_FILE, value: "/run/quire/tls/broker-$(QUIRE_NODE_ID).crt" }
            - { name: QUIRE_TLS_KEY_FILE, value: "/run/quire/tls/broker-$(QUIRE_NODE_ID).key" }
            - { name: QUIRE_TLS_CA_FILE, value: "/run/quire/tls/{{ $authority }}" }
            - { name: QUIRE_TLS_CLIENT_CA_FILE, value: "/run/quire/tls/{{ $authority }}" }
            {{- end }}
            {{- include "quire.adminEnv" . | nindent 12 }}
            {{- with $tiering.keysSecret }}
            - { name: AWS_ACCESS_KEY_ID, valueFrom: { secretKeyRef: { name: {{ . | quote }}, key: AWS_ACCESS_KEY_ID } } }
            - { name: AWS_SECRET_ACCESS_KEY, valueFrom: { secretKeyRef: { name: {{ . | quote }}, key: AWS_SECRET_ACCESS_KEY } } }
            {{- end }}
            {{- with $tiering.roleArn }}
            - { name: AWS_ROLE_ARN, value: {{ . | quote }} }
            - { name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /run/quire/store/token }
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: clients, containerPort: 9701 }
            - { name: brokers, containerPort: 9801 }
            - { name: console, containerPort: 9601 }
            {{- range $listener, $port := include "quire.listenerPorts" . | fromJson }}
            - { name: {{ $listener }}, containerPort: {{ $port }} }
            {{- end }}
          {{- $scheme := ternary "HTTPS" "HTTP" (not (empty $isSecure)) }}
          # /livez answers while the broker reads its data or waits for others, so this time only has to cover the wait for a certificate.
          startupProbe:
            httpGet: { path: /livez, port: console, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /livez, port: console, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # A pod is ready when the replicas of all its brokers have caught up. Rolling updates and the disruption budget wait for that.
          readinessProbe:
            httpGet: { path: {{ if include "quire.hasProcesses" . }}/machine{{ end }}/completez, port: console, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/quire }
            - { name: settings, mountPath: /etc/quire, readOnly: true }
            - { name: tmp, mountPath: /tmp } # for `quire doctor`
            {{- if $isSecure }}
            - { name: tls, mountPath: /run/quire/tls, readOnly: true }
            - { name: admin, mountPath: /run/quire/admin, readOnly: true }
            {{- end }}
            {{- if .Values.rackLabel }}
            - { name: rack, mountPath: /run/quire/rack, readOnly: true }
            {{- end }}
            {{- if (.Values.kafkaExternal).tlsSecret }}
            - { name: kafka-external, mountPath: /run/quire/kafka-external, readOnly: true }
            {{- end }}
            {{- if $tiering.roleArn }}
            - { name: store, mountPath: /run/quire/store, readOnly: true }
            {{- end }}
      volumes:
        - { name: settings, configMap: { name: {{ $name }} } }
        - { name: tmp, emptyDir: {} }
        {{- if $isSecure }}
        - { name: admin, secret: { secretName: {{ include "quire.adminSecret" . | quote }}, defaultMode: 288 } }
        - name: tls
          projected:
            defaultMode: 288 # 0440
            sources:
              {{- if $hasCertManager }}
              # Listed in steps of 16 brokers, because a change of this list restarts all pods.
              {{- range $id := untilStep 1 (int (add1 (mul 16 (div (add .Values.replicas 15) 16)))) 1 }}
              - secret:
                  name: {{ $name }}-broker-{{ $id }}
                  optional: true
                  items: [{ key: tls.crt, path: broker-{{ $id }}.crt }, { key: tls.key, path: broker-{{ $id }}.key }, { key: ca.crt, path: broker-{{ $id }}.ca.crt }]
              {{- end }}
              {{- else }}
              - secret: { name: {{ include "quire.brokersSecret" . | quote }} }
              {{- end }}
        {{- end }}
        {{- if .Values.rackLabel }}
        - { name: rack, emptyDir: {} }
        - name: api
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
        {{- with (.Values.kafkaExternal).tlsSecret }}
        - { name: kafka-external, secret: { secretName: {{ . | quote }}, defaultMode: 288 } }
        {{- end }}
        {{- if $tiering.roleArn }}
        - name: store
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 3600, audience: {{ $tiering.tokenAudience | default "sts.amazonaws.com" | quote }} }
        {{- end }}
  # The claims outlive their pods. Otherwise `kubectl scale --replicas 0` would delete every record.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
