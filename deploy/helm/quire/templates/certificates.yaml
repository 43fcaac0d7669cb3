{{- if eq .Values.tls.source "cert-manager" }}
{{- $name := include "quire.name" . }}
{{- $options := .Values.tls.certManager }}
{{- $issuer := $options.issuerRef | default (dict "name" $name "kind" "Issuer") }}
{{- if not $options.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-authority
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: Quire authority {{ $name }}
  secretName: {{ $name }}-authority
  # Ten years, renewed after eight with the same key. It outlives the certificates that it signs, and the old ca.crt still verifies new ones.
  duration: 87600h
  renewBefore: 17520h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed, kind: Issuer }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
spec:
  ca: { secretName: {{ $name }}-authority }
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-admin
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
spec:
  commonName: {{ .Values.administrator | quote }}
  secretName: {{ include "quire.adminSecret" . | quote }}
  usages: [digital signature, client auth]
  duration: {{ $options.duration }}
  renewBefore: {{ $options.renewBefore }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: {{ toJson $issuer }}
{{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
{{- with $ }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-broker-{{ $id }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quire.labels" . | nindent 4 }}
spec:
  commonName: Quire broker {{ $id }}
  secretName: {{ $name }}-broker-{{ $id }}
  uris: ["urn:quire:broker:{{ $id }}"{{ if include "quire.hasProcesses" . }}, "urn:quire:machine:{{ $id }}"{{ end }}]
  # localhost is for `kubectl port-forward`.
  dnsNames: {{ concat (list (printf "%s-%d.%s" $name $id (include "quire.domain" .)) "localhost") (include "quire.hosts" . | fromJsonArray) | toJson }}
  usages: [digital signature, server auth, client auth]
  duration: {{ $options.duration }}
  renewBefore: {{ $options.renewBefore }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: {{ toJson $issuer }}
{{- end }}
{{- end }}
{{- end }}
