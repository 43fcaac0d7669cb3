{{- if (.Values.clusterFile).content }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quire.name" . }}-cluster-file
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
# As bytes, the file keeps its encoding and its lines.
binaryData:
  cluster.yaml: {{ .Values.clusterFile.content | b64enc | quote }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quire.name" . }}-apply
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
  annotations:
    # A rollback applies nothing, because an older file would prune the newer topics.
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # Brokers may restart meanwhile.
  backoffLimit: 2
  activeDeadlineSeconds: 3600
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- merge (dict "app.kubernetes.io/component" "hook") (include "quire.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
    spec:
      {{- include "quire.pod" . | nindent 6 }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
        - name: apply
          {{- include "quire.container" . | nindent 10 }}
          command:
            - node
            - --input-type=module
            - --eval
            - | {{- .Files.Get "files/apply-file.mjs" | trim | nindent 14 }}
            - /run/quire/file/cluster.yaml
            {{- if .Values.clusterFile.prune }}
            - --prune
            {{- end }}
            {{- if .Values.clusterFile.allowLoss }}
            - --allow-loss
            {{- end }}
          env:
            - { name: REPLICAS, value: {{ .Values.replicas | quote }} }
            {{- include "quire.adminEnv" . | nindent 12 }}
          {{- with .Values.clusterFile.passwordsSecret }}
          envFrom:
            - secretRef: { name: {{ . | quote }} }
          {{- end }}
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 512Mi }
          volumeMounts:
            - { name: file, mountPath: /run/quire/file, readOnly: true }
            {{- if include "quire.isSecure" . }}
            - { name: admin, mountPath: /run/quire/admin, readOnly: true }
            {{- end }}
      volumes:
        - { name: file, configMap: { name: {{ include "quire.name" . }}-cluster-file } }
        {{- if include "quire.isSecure" . }}
        - { name: admin, secret: { secretName: {{ include "quire.adminSecret" . | quote }}, defaultMode: 288 } }
        {{- end }}
{{- end }}
