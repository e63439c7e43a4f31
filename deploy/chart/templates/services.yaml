# For bootstrap.servers and the console. It has only brokers that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "samsa.name" . }}
  {{- include "samsa.metadata" . | nindent 2 }}
spec:
  selector: {{- include "samsa.selector" . | nindent 4 }}
  ports:
    - { name: kafka, port: 9092, targetPort: kafka }
    - { name: http, port: 8082, targetPort: http }
---
# Gives each pod its name.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "samsa.name" . }}-nodes
  {{- include "samsa.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # The nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {{- include "samsa.selector" . | nindent 4 }}
  ports:
    - { name: kafka, port: 9092, targetPort: kafka }
    - { name: controller, port: 9093, targetPort: controller }
    - { name: brokers, port: 9094, targetPort: brokers }
