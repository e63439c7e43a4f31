# docs/guides/operating/kubernetes.md explains how to install, grow and secure the cluster.
image:
  repository: samsa
  # The chart's version if empty.
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

# Brokers. Each uses about one core.
replicas: 3
# So many of the first brokers are also the voters of the metadata quorum: 1, 3 or 5. It can only grow.
# If empty, 3, or 1 while there are fewer than three brokers.
controllers: ''
# dynamic (KIP-853) or static voters. If empty, a new release is dynamic, and an installed one keeps its kind.
quorum: ''
# Generated if empty.
clusterId: ''
clusterDomain: cluster.local
# Flush records before acknowledging them. Turn it off only if every topic has replicas on several machines.
durable: true
# Pods idle instead of starting their broker, so that you can run `samsa cluster recover` in them.
maintenance: false

# Keys of Kafka's server.properties, such as `num.partitions: 3`. They win over the chart's own.
# To change min.insync.replicas later, also run `samsa config set broker default min.insync.replicas=N`.
config: {}
# Variables of the container, as in a pod. Use them for secrets: KAFKA_* wins over `config`.
env: []
# As in a pod and in its container.
extraVolumes: []
extraVolumeMounts: []
# The path of an init file on one of those volumes, with topics, schemas and ACLs to create (docs/guides/testing/init.md).
# A first install creates its topics once three brokers are up. With more brokers, run `samsa cluster balance` afterwards.
initFile: ''

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. With it, all ports use TLS.
  secretName: ''
  # Whether clients need a certificate: none, requested or required. Nodes always need one.
  # `required` includes the HTTP port, unless `config` has `listener.name.https.ssl.client.auth: none`.
  clientAuth: none

sasl:
  # Whether Kafka clients must log in with SCRAM. It needs TLS. With TLS, the console and /metrics always need a login.
  enabled: false
  # The users to create when TLS is on.
  users: [admin]
  # A Secret with each user's password, under the user's name. If empty, the chart generates the Secret RELEASE-users.
  secretName: ''

service:
  annotations: {}

serviceAccount:
  create: true
  # The release's name if empty.
  name: ''
  annotations: {}

networkPolicy:
  # Only the nodes may reach the controller and inter-broker ports.
  enabled: true
  # Who may reach the Kafka and HTTP ports, as in a NetworkPolicy. If empty, the pods of the release's namespace.
  # Include Prometheus and your ingress controller. `[{ namespaceSelector: {} }]` admits every pod of the cluster.
  from: []

monitoring:
  # ServiceMonitors for the nodes and for the cluster, and a PrometheusRule with alerts.yaml. They need the Prometheus Operator.
  enabled: false
  # The labels by which your Prometheus selects them, such as `release: prometheus`.
  labels: {}
  # With TLS, Prometheus logs in as this one of sasl.users.
  user: admin
  # With tls.clientAuth=required, a Secret with tls.crt and tls.key for Prometheus, from the same CA.
  certificateSecretName: ''

rack:
  # Where broker.rack comes from. Replicas of a partition are placed in different racks.
  #   none
  #   podLabel: Kubernetes 1.35 and newer copy the node's zone to its pods.
  #   nodeLabel: the broker asks Kubernetes. This adds a ClusterRole that may read nodes.
  from: none
  label: topology.kubernetes.io/zone

# Kubernetes does not let these change after the install.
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

# Enough for 1,000 slow TLS consumers per broker (docs/guides/operating/production.md). For a trial, 512Mi will do.
resources:
  requests: { cpu: 250m, memory: 2Gi }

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
