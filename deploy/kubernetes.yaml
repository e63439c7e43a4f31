# A cluster of three nodes under Kubernetes 1.28 or newer, without Helm. The chart has more (docs/guides/operating/kubernetes.md). A test starts the nodes with
# these variables.
#   docker build -t REGISTRY/samsa -f deploy/Dockerfile . && docker push REGISTRY/samsa      and name the image below
#   kubectl apply -f deploy/kubernetes.yaml
# Programs in Kubernetes use bootstrap.servers=samsa:9092. Each node is a broker and a voter of the metadata quorum.
apiVersion: v1
kind: Service
metadata:
  name: samsa
spec:
  clusterIP: None
  # The nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: samsa }
  ports:
    - { name: kafka, port: 9092 }
    - { name: controller, port: 9093 }
    - { name: http, port: 8082 }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: samsa
spec:
  # Clients do not authenticate, so only the pods of this namespace may connect.
  podSelector: { matchLabels: { app: samsa } }
  ingress: [{ from: [{ podSelector: {} }] }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: samsa
spec:
  # Two of three nodes keep the quorum and min.insync.replicas.
  maxUnavailable: 1
  selector: { matchLabels: { app: samsa } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: samsa
spec:
  serviceName: samsa
  replicas: 3
  # All nodes start together, because a new cluster needs all of them.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: samsa } }
  template:
    metadata:
      labels: { app: samsa }
    spec:
      # A node waits up to 5 minutes until other nodes lead its partitions. It usually takes seconds.
      terminationGracePeriodSeconds: 330
      securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: samsa } } }
      containers:
        - name: samsa
          image: samsa
          ports: [{ containerPort: 9092 }, { containerPort: 9093 }, { containerPort: 8082 }]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            # 0, 1 and 2.
            - { name: KAFKA_NODE_ID, valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } } }
            # Any id, the same on all nodes.
            - { name: CLUSTER_ID, value: 4L6g3nShT-eMCtK--X86sw }
            - { name: KAFKA_PROCESS_ROLES, value: 'broker,controller' }
            # Dynamic voters. To update a cluster that has static ones, see docs/guides/operating/kubernetes.md#voters.
            - name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
              value: samsa-0.samsa:9093,samsa-1.samsa:9093,samsa-2.samsa:9093
            # A node that lost its volume becomes a voter again once it has caught up.
            - { name: KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE, value: 'true' }
            - { name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER }
            - { name: KAFKA_LISTENERS, value: 'PLAINTEXT://:9092,CONTROLLER://:9093' }
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).samsa:9092,CONTROLLER://$(POD_NAME).samsa:9093
            - { name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, value: 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT' }
            - { name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: '3' }
            - { name: KAFKA_MIN_INSYNC_REPLICAS, value: '2' }
            - { name: SAMSA_HTTP_LISTENERS, value: 'http://0.0.0.0:8082' }
          readinessProbe: { httpGet: { path: /ready, port: 8082 }, periodSeconds: 5 }
          volumeMounts: [{ name: data, mountPath: /var/lib/samsa }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
