{{- $name := include "samsa.name" . }}
{{- $secret := .Values.tls.secretName }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $secret) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "samsa.metadata" . | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  # All nodes start together, because the first election needs all voters.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "samsa.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "samsa.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ include "samsa.properties" . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ $name }}
      # A service called kafka-… would become KAFKA_… variables.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "samsa.selector" . | nindent 20 }}
      {{- end }}
      {{- if ne .Values.rack.from "none" }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ quote .Values.rack.label }}
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "samsa.selector" . | nindent 14 }}
      {{- end }}
      containers:
        - name: samsa
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [start, '/etc/samsa/nodes/$(POD_NAME).properties']
          securityContext: {{ toJson .Values.securityContext }}
          resources: {{ toJson .Values.resources }}
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: controller, containerPort: 9093 }
            - { name: brokers, containerPort: 9094 }
            - { name: http, containerPort: 8082 }
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            {{- with .Values.clusterId }}
            - { name: CLUSTER_ID, value: {{ quote . }} }
            {{- end }}
            {{- if eq .Values.rack.from "podLabel" }}
            - name: KAFKA_BROKER_RACK
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ .Values.rack.label }}']" } }
            {{- else if eq .Values.rack.from "nodeLabel" }}
            - { name: RACK_NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: RACK_NODE_LABEL, value: {{ quote .Values.rack.label }} }
            {{- end }}
            {{- if $secret }}
            - name: KAFKA_SSL_KEYSTORE_KEY
              valueFrom: { secretKeyRef: { name: {{ quote $secret }}, key: tls.key } }
            - name: KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN
              valueFrom: { secretKeyRef: { name: {{ quote $secret }}, key: tls.crt } }
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          # HTTP begins after the node has found the quorum and checked its logs. A restart would not make that faster.
          startupProbe:
            httpGet: { path: /ready, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          readinessProbe:
            httpGet: { path: /ready, port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /health, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          volumeMounts:
            - { name: data, mountPath: /var/lib/samsa }
            - { name: config, mountPath: /etc/samsa/nodes, readOnly: true }
            {{- if $secret }}
            - { name: tls, mountPath: /etc/samsa/tls, readOnly: true }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        {{- if $secret }}
        - { name: tls, secret: { secretName: {{ quote $secret }}, items: [{ key: ca.crt, path: ca.crt }] } }
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - { name: data, emptyDir: {} }
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ quote .Values.persistence.size }} } }
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}
