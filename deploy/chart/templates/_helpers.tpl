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

{{- define "samsa.controllers" -}}
{{ .Values.controllers | default (ternary 3 1 (ge (int .Values.replicas) 3)) }}
{{- end }}

{{- define "samsa.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "samsa.name" .) "default" .Values.serviceAccount.create) }}
{{- end }}

{{- define "samsa.usersSecret" -}}
{{ .Values.sasl.secretName | default (printf "%s-users" (include "samsa.name" .)) }}
{{- end }}

{{- define "samsa.voters" -}}
{{- $voters := list }}
{{- range $id := until (int (include "samsa.controllers" .)) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9093" $id (include "samsa.name" $) $id (include "samsa.domain" $)) }}
{{- end }}
{{- join "," $voters }}
{{- end }}

{{/* static or dynamic. An installed release keeps its kind; one that recorded none has static voters. */}}
{{- define "samsa.quorum" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "samsa.name" .) }}
{{- .Values.quorum | default (empty $installed | ternary "dynamic" (dig "data" "quorum" "static" $installed)) }}
{{- end }}

{{/*
What the brokers create at startup. A cluster reads min.insync.replicas from the properties only at its first start,
whereas this file also raises it from 1 when the cluster grows.
*/}}
{{- define "samsa.init" -}}
configs:
  {{- if hasKey .Values.config "min.insync.replicas" }}
  min.insync.replicas: {{ get .Values.config "min.insync.replicas" }}
  {{- else }}
  min.insync.replicas: {{ ternary 2 1 (ge (int .Values.replicas) 3) }}
  {{- end }}
{{- if .Values.tls.secretName }}
users:
  {{- range .Values.sasl.users }}
  - { name: {{ quote . }}, passwordFile: {{ printf "/etc/samsa/users/%s" . | quote }} }
  {{- end }}
{{- end }}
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
listener.security.protocol.map=CLIENTS:{{ ternary "SASL_SSL" $protocol .Values.sasl.enabled }},BROKERS:{{ $protocol }},CONTROLLER:{{ $protocol }}
default.replication.factor={{ min 3 .Values.replicas }}
{{- if not .Values.durable }}
samsa.durable=false
{{- end }}
{{- if .Values.sasl.enabled }}
listener.name.clients.sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
{{- end }}
{{- if .Values.tls.secretName }}
http.listeners=https://[::]:8082
ssl.keystore.type=PEM
ssl.keystore.location=/etc/samsa/tls/tls.crt
ssl.key.location=/etc/samsa/tls/tls.key
ssl.truststore.type=PEM
ssl.truststore.location=/etc/samsa/tls/ca.crt
listener.name.clients.ssl.client.auth={{ .Values.tls.clientAuth }}
listener.name.brokers.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
{{- else }}
http.listeners=http://[::]:8082
{{- if not (hasKey .Values.config "http.allowed.hosts") }}
{{- $service := printf "%s.%s" (include "samsa.name" .) .Release.Namespace }}
http.allowed.hosts={{ $service }},{{ $service }}.svc,{{ $service }}.svc.{{ .Values.clusterDomain }}
{{- end }}
{{- end }}
{{- range $key, $value := omit .Values.config "min.insync.replicas" }}
{{- /* Helm reads numbers as floats, and would print 604800000 as 6.048e+08. */}}
{{ $key }}={{ ternary (toJson $value) (toString $value) (kindIs "float64" $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}

{{/* How Prometheus connects to the HTTP port. */}}
{{- define "samsa.scrapeAccess" -}}
{{- $name := include "samsa.name" . }}
{{- $user := .Values.monitoring.user }}
{{- if .Values.tls.secretName }}
{{- if not (has $user .Values.sasl.users) }}
{{- fail (printf "monitoring.user is %s, which is not in sasl.users." $user) }}
{{- end }}
{{- $clientAuth := get .Values.config "listener.name.https.ssl.client.auth" | default .Values.tls.clientAuth }}
{{- if and (eq $clientAuth "required") (not .Values.monitoring.certificateSecretName) }}
{{- fail "The HTTP port requires client certificates, so Prometheus needs one. Name its Secret in monitoring.certificateSecretName." }}
{{- end }}
scheme: https
tlsConfig:
  serverName: {{ $name }}-0.{{ include "samsa.domain" . }}
  ca: { secret: { name: {{ quote .Values.tls.secretName }}, key: ca.crt } }
  {{- with .Values.monitoring.certificateSecretName }}
  cert: { secret: { name: {{ quote . }}, key: tls.crt } }
  keySecret: { name: {{ quote . }}, key: tls.key }
  {{- end }}
basicAuth:
  username: { name: {{ $name }}-monitoring, key: username }
  password: { name: {{ include "samsa.usersSecret" . | quote }}, key: {{ quote $user }} }
{{- end }}
{{- end }}
