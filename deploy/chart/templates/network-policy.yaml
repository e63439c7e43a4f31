{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "samsa.name" . }}
  {{- include "samsa.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "samsa.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "samsa.selector" . | nindent 14 }}
    - ports: [{ port: 9092 }, { port: 8082 }]
      {{- /* An empty list would admit everyone. An empty podSelector matches the pods of this namespace. */}}
      from: {{ .Values.networkPolicy.from | default (list (dict "podSelector" dict)) | toJson }}
{{- end }}
