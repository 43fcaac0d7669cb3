{{- if .Values.hook.enabled }}
{{- /* A rollback is usually a repair, so it does not wait for complete replicas. */}}
{{- range $event, $seconds := dict "upgrade" .Values.hook.completeWithinSeconds "rollback" 0 }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quire.name" . }}-pre-{{ $event }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-{{ $event }}
    # A failed Job stays for its log.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- merge (dict "app.kubernetes.io/component" "hook") (include "quire.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
    spec:
      {{- include "quire.pod" . | nindent 6 }}
      restartPolicy: Never
      # The cluster carries a removal on by itself, so the hook can be killed at any time.
      terminationGracePeriodSeconds: 1
      containers:
        - name: hook
          {{- include "quire.container" . | nindent 10 }}
          command:
            - node
            - --input-type=module
            - --eval
            - | {{- .Files.Get "files/before-change.mjs" | trim | nindent 14 }}
          env:
            - { name: REPLICAS, value: {{ .Values.replicas | quote }} }
            - { name: POD_DOMAIN, value: {{ include "quire.domain" . | quote }} }
            - { name: COMPLETE_WITHIN_SECONDS, value: {{ $seconds | quote }} }
            {{- include "quire.adminEnv" . | nindent 12 }}
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 512Mi }
      {{- if include "quire.isSecure" . }}
          volumeMounts:
            - { name: admin, mountPath: /run/quire/admin, readOnly: true }
      volumes:
        - { name: admin, secret: { secretName: {{ include "quire.adminSecret" . | quote }}, defaultMode: 288 } }
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
