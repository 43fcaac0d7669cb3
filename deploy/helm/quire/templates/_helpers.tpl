{{/* Short enough for the labels that Kubernetes derives from the name of a StatefulSet. */}}
{{- define "quire.name" -}}
{{- ternary .Release.Name (printf "%s-quire" .Release.Name) (contains "quire" .Release.Name) | trunc 48 | trimSuffix "-" -}}
{{- end }}

{{/* Pod N is NAME-N.DOMAIN. */}}
{{- define "quire.domain" -}}
{{ include "quire.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The name of the Service for clients. */}}
{{- define "quire.host" -}}
{{ include "quire.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The same in all forms that DNS resolves, as a JSON list. */}}
{{- define "quire.hosts" -}}
{{- $name := include "quire.name" . -}}
{{- list (include "quire.host" .) (printf "%s.%s.svc" $name .Release.Namespace) (printf "%s.%s" $name .Release.Namespace) $name | toJson -}}
{{- end }}

{{/* The addresses of the founders at `port`, with their node ids if `hasIds`. Unlike the Service, they also answer while no pod is ready. */}}
{{- define "quire.founders" -}}
{{- range $id := untilStep 1 (int (add1 .root.Values.founders)) 1 -}}
{{ if gt $id 1 }},{{ end }}{{ if $.hasIds }}{{ $id }}@{{ end }}{{ include "quire.name" $.root }}-{{ $id }}.{{ include "quire.domain" $.root }}:{{ $.port }}
{{- end -}}
{{- end }}

{{/* Selectors and volume claims cannot change, so these labels contain no version. */}}
{{- define "quire.selector" -}}
app.kubernetes.io/name: quire
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: broker
{{- end }}

{{- define "quire.labels" -}}
app.kubernetes.io/name: quire
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "quire.isSecure" -}}
{{ if ne .Values.tls.source "none" }}true{{ end }}
{{- end }}

{{/* Whether a pod may run several brokers. */}}
{{- define "quire.hasProcesses" -}}
{{ if ne (toString (dig "processes" 1 .Values.settings)) "1" }}true{{ end }}
{{- end }}

{{- define "quire.brokersSecret" -}}
{{ .Values.tls.brokersSecret | default (printf "%s-brokers" (include "quire.name" .)) }}
{{- end }}

{{- define "quire.adminSecret" -}}
{{ .Values.tls.adminSecret | default (printf "%s-admin" (include "quire.name" .)) }}
{{- end }}

{{/* What all pods have in common. */}}
{{- define "quire.pod" -}}
automountServiceAccountToken: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- end }}

{{/* What all containers have in common. */}}
{{- define "quire.container" -}}
{{- $repository := required "image.repository is not set; build the Dockerfile, push the image to your registry, and name it here" .Values.image.repository -}}
image: {{ printf "%s:%s" $repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Lets the command line in a container act as the administrator. */}}
{{- define "quire.adminEnv" -}}
- { name: QUIRE_BROKERS, value: {{ include "quire.founders" (dict "root" . "port" 9701) | quote }} }
{{- if include "quire.isSecure" . }}
- { name: QUIRE_CA_FILE, value: /run/quire/admin/ca.crt }
- { name: QUIRE_CERT_FILE, value: /run/quire/admin/tls.crt }
- { name: QUIRE_KEY_FILE, value: /run/quire/admin/tls.key }
{{- end }}
{{- end }}

{{/* The settings that all brokers share. files/start-broker.sh adds those of each broker. */}}
{{- define "quire.settings" -}}
{{- $http := dict "listen" "0.0.0.0:9601" "openMetrics" .Values.metrics.open -}}
{{- $_ := set $http "hosts" (concat (include "quire.hosts" . | fromJsonArray) (dig "http" "hosts" list .Values.settings)) -}}
{{- $own := dict "dataFolder" "/var/lib/quire" "listen" "0.0.0.0:9701" "peerListen" "0.0.0.0:9801" "http" $http -}}
{{- if include "quire.isSecure" . -}}
{{- $administrators := prepend (dig "auth" "administrators" list .Values.settings) .Values.administrator | uniq -}}
{{- $_ := set $own "auth" (dict "mode" "required" "administrators" $administrators) -}}
{{- $_ := set $own "security" (dict "required" true) -}}
{{- end -}}
{{- /* The Services have one port for each protocol. */ -}}
{{- $defaults := ternary (dict "sharePorts" true "shareQuotas" true) dict (not (empty (include "quire.hasProcesses" .))) -}}
{{- mergeOverwrite $defaults (deepCopy .Values.settings) $own | toYaml -}}
{{- end }}

{{/* The port of each listener that is on, by its name, as JSON. Apart from http, every section of the settings that has `listen` is a listener, and each `NAMEListen` in it adds a port. */}}
{{- define "quire.listenerPorts" -}}
{{- $ports := dict -}}
{{- range $name, $section := omit .Values.settings "http" -}}
{{- if kindIs "map" $section -}}
{{- with regexFind "[0-9]+$" (get $section "listen" | toString) }}{{ $_ := set $ports $name . }}{{ end -}}
{{- with regexFind "[0-9]+$" (get $section "managementListen" | toString) }}{{ $_ := set $ports (printf "%s-management" $name) . }}{{ end -}}
{{- range $key, $address := omit $section "managementListen" -}}
{{- if hasSuffix "Listen" $key }}{{ with regexFind "[0-9]+$" (toString $address) }}{{ $_ := set $ports (trimSuffix "Listen" $key) . }}{{ end }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $ports -}}
{{- end }}

{{/* Refuses values that the schema cannot judge. */}}
{{- define "quire.check" -}}
{{- $founders := int .Values.founders -}}
{{- if lt (int .Values.replicas) $founders -}}
{{- fail (printf "replicas is %d, but the cluster has %d founders; for a new cluster of one broker, also set founders=1" (int .Values.replicas) $founders) -}}
{{- end -}}
{{- $before := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quire.name" .) | dig "metadata" "annotations" "quire/founders" (toString $founders) -}}
{{- if ne $before (toString $founders) -}}
{{- fail (printf "founders is %d, but the cluster was created with %s; keep that number, and change only replicas" $founders $before) -}}
{{- end -}}
{{- range $name := list "nodeId" "dataFolder" "listen" "advertise" "peerListen" "peerAdvertise" "peers" "join" "rack" "tls" "security" -}}
{{- if hasKey $.Values.settings $name }}{{ fail (printf "settings.%s is set by the chart; remove it" $name) }}{{ end -}}
{{- end -}}
{{- if hasKey .Values.settings "machine" -}}
{{- fail "settings.machine would put all pods on one machine; remove it, and set nodeIsMachine=true" -}}
{{- end -}}
{{- if and (include "quire.hasProcesses" .) (.Values.kafkaExternal).advertise -}}
{{- fail "kafkaExternal has one address for each pod, which reaches only the first broker of settings.processes; remove settings.processes, and raise replicas for more brokers" -}}
{{- end -}}
{{- if and (.Values.kafkaExternal).advertise (not (dig "kafka" "externalListen" "" .Values.settings)) -}}
{{- fail "kafkaExternal.advertise needs the listener; set settings.kafka.externalListen=0.0.0.0:29092" -}}
{{- end -}}
{{- with dig "tiering" "store" "" .Values.settings -}}
{{- if not (hasPrefix "s3://" .) }}{{ fail (printf "settings.tiering.store is %s, but the pods share no folder; use s3://BUCKET/PREFIX" .) }}{{ end -}}
{{- end -}}
{{- if and (.Values.tiering).keysSecret (.Values.tiering).roleArn -}}
{{- fail "tiering.keysSecret would hide tiering.roleArn; set only one" -}}
{{- end -}}
{{- if and .Values.metrics.serviceMonitor (include "quire.isSecure" .) (not .Values.metrics.open) (not .Values.metrics.tokenSecret) -}}
{{- fail "metrics.serviceMonitor needs a login; set metrics.tokenSecret, or metrics.open=true" -}}
{{- end -}}
{{- end }}
