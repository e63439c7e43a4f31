/**
 * What a user without ACLs gets from each Kafka API and HTTP route. `authorization.test.ts` compares these tables with
 * the APIs and routes that exist, so a new one fails until it has an entry here.
 */

/** The APIs by their error, which names the first resource that Apache Kafka authorizes. Samsa's own come last. */
export const DENIED_APIS = {
  TOPIC_AUTHORIZATION_FAILED: `
    Produce Fetch ListOffsets Metadata CreateTopics DeleteTopics DeleteRecords OffsetForLeaderEpoch DescribeConfigs
    AlterConfigs CreatePartitions IncrementalAlterConfigs DescribeProducers DescribeTopicPartitions
    DescribeDelayedMessages DescribeTraffic`,
  GROUP_AUTHORIZATION_FAILED: `
    OffsetCommit OffsetFetch FindCoordinator JoinGroup Heartbeat LeaveGroup SyncGroup DescribeGroups DeleteGroups
    OffsetDelete ConsumerGroupHeartbeat ConsumerGroupDescribe ShareGroupHeartbeat ShareGroupDescribe ShareFetch
    ShareAcknowledge StreamsGroupHeartbeat StreamsGroupDescribe DescribeShareGroupOffsets AlterShareGroupOffsets
    DeleteShareGroupOffsets StreamsGroupTopologyDescriptionUpdate
    DescribeLag DescribeRebalances`,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: `
    InitProducerId AddOffsetsToTxn EndTxn TxnOffsetCommit DescribeTransactions`,
  CLUSTER_AUTHORIZATION_FAILED: `
    AddPartitionsToTxn WriteTxnMarkers DescribeAcls CreateAcls DeleteAcls AlterReplicaLogDirs DescribeLogDirs
    ElectLeaders AlterPartitionReassignments ListPartitionReassignments DescribeClientQuotas AlterClientQuotas
    DescribeUserScramCredentials AlterUserScramCredentials Vote BeginQuorumEpoch EndQuorumEpoch DescribeQuorum
    AlterPartition UpdateFeatures Envelope FetchSnapshot BrokerRegistration BrokerHeartbeat UnregisterBroker
    AllocateProducerIds ControllerRegistration AssignReplicasToDirs ListConfigResources AddRaftVoter RemoveRaftVoter
    UpdateRaftVoter InitializeShareGroupState ReadShareGroupState WriteShareGroupState DeleteShareGroupState
    ReadShareGroupStateSummary UnregisterController
    DescribeBrokerStatus AcceptLoss DescribeClients ReadTrace ReadEvidence FindNextRecords ReadMetricShare`,
};

/** The APIs that need no ACL in Apache Kafka. They return only the user's own data, or what ACLs let it describe. */
export const OPEN_APIS = `
  ListGroups SaslHandshake ApiVersions SaslAuthenticate CreateDelegationToken RenewDelegationToken
  ExpireDelegationToken DescribeDelegationToken DescribeCluster ListTransactions GetTelemetrySubscriptions
  PushTelemetry
  DescribeFindings`;

const READ_SCHEMAS = 'Metadata:schemas Fetch:schemas';
const WRITE_SCHEMAS = `${READ_SCHEMAS} Produce:schemas`;

/**
 * Each route names the requests of `kafka-requests.ts` with which a Kafka client does the same. A route that has no
 * counterpart in Kafka's protocol, such as `/metrics`, names a request that needs the documented permission.
 */
export const ROUTES = {
  /** Served without authentication. */
  public: {
    'GET /health': '',
    'HEAD /health': '',
    'GET /ready': '',
    'HEAD /ready': '',
  },
  /** Served to every authenticated user, without what ACLs hide. */
  filtered: {
    'GET /': '',
    'HEAD /': '',
    'GET /console/:file': '',
    'GET /topics': 'Metadata',
    'GET /groups': 'ListGroups',
    'GET /findings': '',
    'GET /whoami': '',
    'GET /openapi.json': '',
    'GET /docs': '',
    'GET /topics (REST Proxy v2)': 'Metadata',
    'GET /brokers (REST Proxy v2)': '',
    'POST /consumers/:group (REST Proxy v2)': '',
    'GET /v3/clusters': '',
    'GET /v3/clusters/:cluster': '',
    'GET /v3/clusters/:cluster/brokers': '',
    'GET /v3/clusters/:cluster/brokers/:broker': '',
    'GET /v3/clusters/:cluster/topics': 'Metadata',
    'GET /v3/clusters/:cluster/consumer-groups': 'DescribeGroups',
    'GET /v1/metadata/id': '',
    'GET /v1/metadata/version': '',
    'GET /schemas/types': '',
  },
  /** These act on a consumer instance or a receipt, which only its owner can name. */
  own: {
    'POST /queues/:queue/acknowledge': 'Metadata ShareGroupHeartbeat ShareFetch',
    'POST /queues/:queue/extend': 'Metadata ShareGroupHeartbeat ShareFetch',
    'DELETE /consumers/:group/instances/:instance (REST Proxy v2)': '',
    'POST /consumers/:group/instances/:instance/subscription (REST Proxy v2)': '',
    'GET /consumers/:group/instances/:instance/subscription (REST Proxy v2)': '',
    'DELETE /consumers/:group/instances/:instance/subscription (REST Proxy v2)': '',
    'POST /consumers/:group/instances/:instance/assignments (REST Proxy v2)': 'Metadata OffsetFetch',
    'GET /consumers/:group/instances/:instance/assignments (REST Proxy v2)': '',
    'POST /consumers/:group/instances/:instance/positions (REST Proxy v2)': 'Metadata OffsetFetch',
    'POST /consumers/:group/instances/:instance/positions/beginning (REST Proxy v2)': 'Metadata OffsetFetch',
    'POST /consumers/:group/instances/:instance/positions/end (REST Proxy v2)': 'Metadata OffsetFetch',
    'POST /consumers/:group/instances/:instance/offsets (REST Proxy v2)': 'Metadata OffsetFetch OffsetCommit',
    'GET /consumers/:group/instances/:instance/offsets (REST Proxy v2)': 'Metadata OffsetFetch',
    'GET /consumers/:group/instances/:instance/records (REST Proxy v2)': 'Metadata OffsetFetch Fetch',
  },
  /** WebSockets, which are closed or get an error frame that names the missing permission. */
  socket: {
    'GET /queues/:queue/ws': 'Metadata ShareGroupHeartbeat ShareFetch',
    'GET /topics/:name/produce/ws': 'Metadata Produce',
    'GET /topics/:name/consume/ws': 'Metadata OffsetFetch Heartbeat Fetch',
  },
  /** Refused with status 403. */
  denied: {
    'GET /metrics': 'ListPartitionReassignments',
    'GET /metrics/node': 'ListPartitionReassignments',
    'GET /metrics/cluster': 'ListPartitionReassignments',
    'GET /broker': 'ListPartitionReassignments',
    'GET /broker/history': 'ListPartitionReassignments',
    'POST /produce': 'Metadata Produce',
    'POST /cancel': 'Metadata Produce',
    'POST /transaction': 'Metadata FindCoordinator:transaction InitProducerId Produce OffsetFetch OffsetCommit',
    'GET /consume': 'Metadata Fetch',
    'POST /topics': 'CreateTopics',
    'GET /topics/:name': 'Metadata',
    'GET /topics/:name/history': 'Metadata',
    'DELETE /topics/:name': 'DeleteTopics',
    'GET /groups/:group': 'DescribeGroups',
    'POST /groups/:group/offsets': 'Metadata DescribeGroups OffsetCommit',
    'DELETE /groups/:group': 'DescribeGroups DeleteGroups',
    'POST /queues/:queue/receive': 'Metadata ShareGroupHeartbeat ShareFetch',
    'GET /queues/:queue': 'DescribeGroups',
    'POST /queues/:queue/settings': 'DescribeGroups DescribeConfigs:group IncrementalAlterConfigs:group',
    'GET /queues/:queue/dead-letters': 'DescribeConfigs:group Metadata Fetch',
    'POST /queues/:queue/dead-letters/retry':
      'DescribeConfigs:group Metadata Fetch FindCoordinator:transaction InitProducerId Produce DescribeGroups',
    'POST /queues/:queue/dead-letters/discard':
      'DescribeConfigs:group Metadata Fetch FindCoordinator:transaction InitProducerId Produce',
    'GET /topics/:name/stream': 'Metadata Fetch',
    'GET /cluster': 'ListPartitionReassignments',
    'GET /cluster/history': 'ListPartitionReassignments',
    'GET /cluster/mirrors': 'ListPartitionReassignments DescribeConfigs:broker',
    'GET /cluster/throttled': 'ListPartitionReassignments',
    'GET /clients': 'DescribeClients',
    'GET /trace': 'ReadTrace',
    'POST /cluster/balance': 'AlterPartitionReassignments',
    'POST /cluster/nodes/:id/removal': 'AlterPartitionReassignments DescribeConfigs:broker',
    'POST /cluster/nodes/:id/replacement': 'AlterPartitionReassignments DescribeConfigs:broker',
    'POST /cluster/moves': 'AlterPartitionReassignments DescribeConfigs:broker',
    'PATCH /topics': 'Metadata IncrementalAlterConfigs:topic',
    'GET /cluster/operation': 'ListPartitionReassignments',
    'DELETE /cluster/operation': 'AlterPartitionReassignments',
    'GET /cluster/moves': 'ListPartitionReassignments',
    'POST /cluster/moves/cancel': 'AlterPartitionReassignments',
    'POST /cluster/elections': 'ElectLeaders Metadata',
    'GET /cluster/controllers': 'ListPartitionReassignments',
    'PUT /cluster/controllers/:id': 'AlterPartitionReassignments',
    'GET /cluster/features': 'ListPartitionReassignments',
    'PATCH /cluster/features': 'UpdateFeatures',
    'GET /cluster/throttles': 'ListPartitionReassignments DescribeConfigs:broker',
    'PUT /cluster/throttles': 'AlterPartitionReassignments IncrementalAlterConfigs:broker',
    'POST /cluster/throttles/remove': 'AlterPartitionReassignments DescribeConfigs:broker',
    'GET /topics/:name/configs': 'DescribeConfigs:topic',
    'PATCH /topics/:name/configs': 'IncrementalAlterConfigs:topic',
    'GET /cluster/brokers/:id/configs': 'DescribeConfigs:broker',
    'PATCH /cluster/brokers/:id/configs': 'IncrementalAlterConfigs:broker',
    'PATCH /topics/:name': 'Metadata CreatePartitions',
    'DELETE /topics/:name/messages': 'Metadata DeleteRecords',
    'GET /users': 'DescribeUserScramCredentials',
    'PUT /users/:name': 'AlterUserScramCredentials',
    'DELETE /users/:name': 'DescribeUserScramCredentials AlterUserScramCredentials',
    'GET /acls': 'DescribeAcls',
    'POST /acls': 'CreateAcls',
    'DELETE /acls': 'DeleteAcls',
    'GET /quotas': 'DescribeClientQuotas',
    'PATCH /quotas': 'AlterClientQuotas',
    'GET /topics/:name (REST Proxy v2)': 'Metadata DescribeConfigs:topic',
    'GET /topics/:name/partitions (REST Proxy v2)': 'Metadata',
    'GET /topics/:name/partitions/:partition (REST Proxy v2)': 'Metadata',
    'GET /topics/:name/partitions/:partition/offsets (REST Proxy v2)': 'Metadata',
    'POST /topics/:name (REST Proxy v2)': 'Metadata Produce',
    'POST /topics/:name/partitions/:partition (REST Proxy v2)': 'Metadata Produce',
    'POST /v3/clusters/:cluster/topics': 'CreateTopics',
    'GET /v3/clusters/:cluster/topics/:topic': 'Metadata',
    'PATCH /v3/clusters/:cluster/topics/:topic': 'CreatePartitions',
    'DELETE /v3/clusters/:cluster/topics/:topic': 'DeleteTopics',
    'GET /v3/clusters/:cluster/topics/:topic/partitions': 'Metadata',
    'GET /v3/clusters/:cluster/topics/:topic/partitions/:partition': 'Metadata',
    'GET /v3/clusters/:cluster/topics/:topic/partitions/:partition/replicas': 'Metadata',
    'GET /v3/clusters/:cluster/topics/:topic/partitions/:partition/replicas/:broker': 'Metadata',
    'GET /v3/clusters/:cluster/topics/:topic/configs': 'DescribeConfigs:topic',
    'GET /v3/clusters/:cluster/topics/:topic/configs/:config': 'DescribeConfigs:topic',
    'PUT /v3/clusters/:cluster/topics/:topic/configs/:config': 'IncrementalAlterConfigs:topic',
    'DELETE /v3/clusters/:cluster/topics/:topic/configs/:config': 'IncrementalAlterConfigs:topic',
    'POST /v3/clusters/:cluster/topics/:topic/configs:alter': 'IncrementalAlterConfigs:topic',
    'GET /v3/clusters/:cluster/brokers/:broker/configs': 'DescribeConfigs:broker',
    'GET /v3/clusters/:cluster/brokers/:broker/configs/:config': 'DescribeConfigs:broker',
    'PUT /v3/clusters/:cluster/brokers/:broker/configs/:config': 'IncrementalAlterConfigs:broker',
    'DELETE /v3/clusters/:cluster/brokers/:broker/configs/:config': 'IncrementalAlterConfigs:broker',
    'POST /v3/clusters/:cluster/brokers/:broker/configs:alter': 'IncrementalAlterConfigs:broker',
    'GET /v3/clusters/:cluster/broker-configs': 'DescribeConfigs:broker',
    'GET /v3/clusters/:cluster/broker-configs/:config': 'DescribeConfigs:broker',
    'PUT /v3/clusters/:cluster/broker-configs/:config': 'IncrementalAlterConfigs:broker',
    'DELETE /v3/clusters/:cluster/broker-configs/:config': 'IncrementalAlterConfigs:broker',
    'POST /v3/clusters/:cluster/broker-configs:alter': 'IncrementalAlterConfigs:broker',
    'GET /v3/clusters/:cluster/consumer-groups/:group': 'DescribeGroups',
    'GET /v3/clusters/:cluster/consumer-groups/:group/consumers': 'DescribeGroups',
    'GET /v3/clusters/:cluster/consumer-groups/:group/consumers/:consumer': 'DescribeGroups',
    'GET /v3/clusters/:cluster/consumer-groups/:group/consumers/:consumer/assignments': 'DescribeGroups',
    'GET /v3/clusters/:cluster/consumer-groups/:group/lags': 'DescribeGroups',
    'GET /v3/clusters/:cluster/consumer-groups/:group/lags/:topic/partitions/:partition': 'DescribeGroups',
    'GET /v3/clusters/:cluster/consumer-groups/:group/lag-summary': 'DescribeGroups',
    'GET /v3/clusters/:cluster/acls': 'DescribeAcls',
    'POST /v3/clusters/:cluster/acls': 'CreateAcls',
    'DELETE /v3/clusters/:cluster/acls': 'DeleteAcls',
    'POST /v3/clusters/:cluster/topics/:topic/records:batch': 'Metadata Produce',
    'POST /v3/clusters/:cluster/topics/:topic/records': 'Metadata Produce',
    'GET /subjects': READ_SCHEMAS,
    'POST /subjects/:subject': READ_SCHEMAS,
    'DELETE /subjects/:subject': WRITE_SCHEMAS,
    'GET /subjects/:subject/metadata': READ_SCHEMAS,
    'GET /subjects/:subject/versions': READ_SCHEMAS,
    'POST /subjects/:subject/versions': WRITE_SCHEMAS,
    'GET /subjects/:subject/versions/:version': READ_SCHEMAS,
    'GET /subjects/:subject/versions/:version/schema': READ_SCHEMAS,
    'GET /subjects/:subject/versions/:version/referencedby': READ_SCHEMAS,
    'DELETE /subjects/:subject/versions/:version': WRITE_SCHEMAS,
    'POST /compatibility/subjects/:subject/versions': READ_SCHEMAS,
    'POST /compatibility/subjects/:subject/versions/:version': READ_SCHEMAS,
    'GET /schemas': READ_SCHEMAS,
    'GET /schemas/ids/:id': READ_SCHEMAS,
    'GET /schemas/ids/:id/schema': READ_SCHEMAS,
    'GET /schemas/ids/:id/subjects': READ_SCHEMAS,
    'GET /schemas/ids/:id/versions': READ_SCHEMAS,
    'GET /schemas/guids/:guid': READ_SCHEMAS,
    'GET /schemas/guids/:guid/ids': READ_SCHEMAS,
    'GET /contexts': READ_SCHEMAS,
    'DELETE /contexts/:context': WRITE_SCHEMAS,
    'GET /config': READ_SCHEMAS,
    'PUT /config': WRITE_SCHEMAS,
    'DELETE /config': WRITE_SCHEMAS,
    'GET /mode': READ_SCHEMAS,
    'PUT /mode': WRITE_SCHEMAS,
    'DELETE /mode': WRITE_SCHEMAS,
    'GET /config/:subject': READ_SCHEMAS,
    'PUT /config/:subject': WRITE_SCHEMAS,
    'DELETE /config/:subject': WRITE_SCHEMAS,
    'GET /mode/:subject': READ_SCHEMAS,
    'PUT /mode/:subject': WRITE_SCHEMAS,
    'DELETE /mode/:subject': WRITE_SCHEMAS,
  },
};
