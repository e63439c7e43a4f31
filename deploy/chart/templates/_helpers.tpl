{{/* Short enough for the label that a StatefulSet makes of it. */}}
{{- define "samsa.name" -}}
{{- ternary .Release.Name (printf "%s-samsa" .Release.Name) (contains "samsa" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{/* Pods are NAME-INDEX.DOMAIN. */}}
{{- define "samsa.domain" -}}
{{ include "samsa.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "samsa.selector" -}}
app.kubernetes.io/name: samsa
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "samsa.labels" -}}
{{ include "samsa.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "samsa.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels: {{- include "samsa.labels" . | nindent 2 }}
{{- end }}

{{- define "samsa.voters" -}}
{{- $voters := list }}
{{- range $id := until (int .Values.controllers) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9093" $id (include "samsa.name" $) $id (include "samsa.domain" $)) }}
{{- end }}
{{- join "," $voters }}
{{- end }}

{{/* static or dynamic. An installed release keeps its kind; one that recorded none has static voters. */}}
{{- define "samsa.quorum" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "samsa.name" .) }}
{{- .Values.quorum | default (empty $installed | ternary "dynamic" (dig "data" "quorum" "static" $installed)) }}
{{- end }}

{{/* The properties that all nodes share. Pods restart when they change. */}}
{{- define "samsa.properties" -}}
{{- $protocol := ternary "SSL" "PLAINTEXT" (not (empty .Values.tls.secretName)) -}}
log.dirs=/var/lib/samsa/data
{{- if eq (include "samsa.quorum" .) "static" }}
controller.quorum.voters={{ include "samsa.voters" . }}
{{- else }}
controller.quorum.bootstrap.servers={{ regexReplaceAll "[0-9]+@" (include "samsa.voters" .) "" }}
{{- end }}
controller.listener.names=CONTROLLER
inter.broker.listener.name=BROKERS
listener.security.protocol.map=CLIENTS:{{ $protocol }},BROKERS:{{ $protocol }},CONTROLLER:{{ $protocol }}
default.replication.factor={{ min 3 .Values.replicas }}
min.insync.replicas={{ ternary 2 1 (ge (int .Values.replicas) 3) }}
{{- if eq (int .Values.replicas) 1 }}
log.flush.interval.messages=1
{{- end }}
{{- if .Values.tls.secretName }}
http.listeners=https://0.0.0.0:8082
ssl.keystore.type=PEM
ssl.truststore.type=PEM
ssl.truststore.location=/etc/samsa/tls/ca.crt
listener.name.clients.ssl.client.auth={{ .Values.tls.clientAuth }}
listener.name.brokers.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
{{- else }}
http.listeners=http://0.0.0.0:8082
{{- if not (hasKey .Values.config "http.allowed.hosts") }}
{{- $service := printf "%s.%s" (include "samsa.name" .) .Release.Namespace }}
http.allowed.hosts={{ $service }},{{ $service }}.svc,{{ $service }}.svc.{{ .Values.clusterDomain }}
{{- end }}
{{- end }}
{{- range $key, $value := .Values.config }}
{{- /* Helm reads numbers as floats, and would print 604800000 as 6.048e+08. */}}
{{ $key }}={{ ternary (toJson $value) (toString $value) (kindIs "float64" $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}
