{{- $name := include "samsa.name" . }}
{{- if gt (int .Values.controllers) (int .Values.replicas) }}
{{- fail "controllers must not be more than replicas. For one broker, set both to 1." }}
{{- end }}
{{- $voters := include "samsa.voters" . }}
{{- $before := dig "data" "voters" $voters (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- if ne $before $voters }}
{{- fail (printf "controllers and clusterDomain cannot change after the installation. The voters are %s." $before) }}
{{- end }}
{{- $quorum := include "samsa.quorum" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  {{- include "samsa.metadata" . | nindent 2 }}
data:
  voters: {{ $voters | quote }}
  quorum: {{ $quorum }}
  {{- range $id := until (int .Values.replicas) }}
  {{- $host := printf "%s-%d.%s" $name $id (include "samsa.domain" $) }}
  {{- $isVoter := lt $id (int $.Values.controllers) }}
  {{ $name }}-{{ $id }}.properties: |
    node.id={{ $id }}
    process.roles=broker{{ if $isVoter }},controller{{ end }}
    listeners=CLIENTS://:9092,BROKERS://:9094{{ if $isVoter }},CONTROLLER://:9093{{ end }}
    advertised.listeners=CLIENTS://{{ $host }}:9092,BROKERS://{{ $host }}:9094{{ if $isVoter }},CONTROLLER://{{ $host }}:9093{{ end }}
    {{- if and $isVoter (eq $quorum "dynamic") }}
    controller.quorum.auto.join.enable=true
    {{- end }}
    {{- include "samsa.properties" $ | nindent 4 }}
  {{- end }}
