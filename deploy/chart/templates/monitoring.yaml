{{- if .Values.monitoring.enabled }}
{{- $name := include "samsa.name" . }}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
{{- $user := .Values.monitoring.user }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- include "samsa.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "samsa.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      path: /metrics/node
      interval: 15s
      relabelings: [{ action: replace, targetLabel: job, replacement: {{ quote $job }} }]
      {{- include "samsa.scrapeAccess" . | nindent 6 }}
---
# kafka_exporter's metrics. Any broker describes the whole cluster, so the pods are merged into one target: the Service.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}-cluster
  {{- include "samsa.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "samsa.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      path: /metrics/cluster
      interval: 15s
      relabelings:
        - { action: replace, targetLabel: __address__, replacement: {{ printf "%s.%s.svc:8082" $name .Release.Namespace | quote }} }
        - { action: labeldrop, regex: pod|container|node }
        - { action: replace, targetLabel: job, replacement: {{ printf "%s-cluster" $job | quote }} }
        # Strimzi's dashboard selects a cluster by this label.
        - { action: replace, targetLabel: strimzi_io_cluster, replacement: {{ quote $name }} }
      {{- include "samsa.scrapeAccess" . | nindent 6 }}
{{- if .Values.tls.secretName }}
---
# A ServiceMonitor can only take the user's name from a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-monitoring
  {{- include "samsa.metadata" . | nindent 2 }}
data:
  username: {{ b64enc $user }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- include "samsa.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- .Files.Get "alerts.yaml" | replace `job="samsa"` (printf "job=%q" $job) | nindent 2 }}
{{- end }}
