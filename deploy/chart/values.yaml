# docs/kubernetes.md explains how to install, grow and secure the cluster.
image:
  repository: samsa
  # The chart's version if empty.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

# Brokers. Each uses about one core.
replicas: 3
# So many of the first brokers are also the voters of the metadata quorum: 1, 3 or 5. It cannot change later.
controllers: 3
# dynamic (KIP-853) or static voters. If empty, a new release is dynamic, and an installed one keeps its kind.
quorum: ''
# Generated if empty.
clusterId: ''
clusterDomain: cluster.local

# Keys of Kafka's server.properties, such as `num.partitions: 3`. They win over the chart's own.
config: {}
# Variables of the container, as in a pod. Use them for secrets: KAFKA_* wins over `config`.
env: []

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. With it, all ports use TLS.
  secretName: ''
  # Whether clients need a certificate: none, requested or required. Nodes always need one.
  clientAuth: none

rack:
  # Where broker.rack comes from. Replicas of a partition are placed in different racks.
  #   none
  #   podLabel: Kubernetes 1.35 and newer copy the node's zone to its pods.
  #   nodeLabel: the broker asks Kubernetes. This adds a ClusterRole that may read nodes.
  from: none
  label: topology.kubernetes.io/zone

persistence:
  # Without it, a deleted pod loses its data.
  enabled: true
  size: 10Gi
  # The cluster's default if empty.
  storageClass: ''

disruptionBudget:
  enabled: true
  # With one broker missing, the quorum and min.insync.replicas=2 still hold.
  maxUnavailable: 1

resources:
  requests: { cpu: 250m, memory: 512Mi }

# In a rolling update, a broker's replicas have this long to catch up before the next broker stops. Raise it for much traffic.
minReadySeconds: 30
# A broker waits up to 5 minutes until others lead its partitions. It usually takes seconds.
terminationGracePeriodSeconds: 330

# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# If empty, brokers prefer different nodes.
affinity: {}
priorityClassName: ''
