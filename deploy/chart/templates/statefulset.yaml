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
  selector:
    matchLabels: {{- include "samsa.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "samsa.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ print (include "samsa.properties" .) (include "samsa.init" .) | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "samsa.serviceAccount" . }}
      # A service called kafka-… would become KAFKA_… variables.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ ternary 1 .Values.terminationGracePeriodSeconds .Values.maintenance }}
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
          {{- if .Values.maintenance }}
          command: [sleep, infinity]
          {{- else }}
          args: [start, '/etc/samsa/nodes/$(POD_NAME).properties'{{ with .Values.initFile }}, --init, {{ quote . }}{{ end }}]
          {{- end }}
          securityContext: {{ toJson .Values.securityContext }}
          resources: {{ toJson .Values.resources }}
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: controller, containerPort: 9093 }
            - { name: brokers, containerPort: 9094 }
            - { name: http, containerPort: 8082 }
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: SAMSA_INIT, value: /etc/samsa/nodes/init.yaml }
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
            # With these, commands in the pod connect as the node.
            - { name: SAMSA_BOOTSTRAP_SERVER, value: '$(POD_NAME).{{ include "samsa.domain" . }}:9094' }
            - { name: SAMSA_COMMAND_CONFIG, value: /etc/samsa/nodes/client.properties }
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- if not .Values.maintenance }}
          # HTTP begins after the node has found the quorum and checked its logs. A restart would not make that faster.
          startupProbe:
            httpGet: { path: /health, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          # Ready means that the next pod may stop: this one votes if it should, and its replicas are in sync.
          readinessProbe:
            httpGet: { path: /ready, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /health, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          {{- end }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/samsa }
            - { name: config, mountPath: /etc/samsa/nodes, readOnly: true }
            {{- if $secret }}
            - { name: tls, mountPath: /etc/samsa/tls, readOnly: true }
            - { name: users, mountPath: /etc/samsa/users, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        {{- if $secret }}
        - { name: tls, secret: { secretName: {{ quote $secret }} } }
        - { name: users, secret: { secretName: {{ include "samsa.usersSecret" . | quote }} } }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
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
