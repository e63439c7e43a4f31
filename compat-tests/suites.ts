/** The suites of `npm run test:compat`, by folder. README.md explains how to run one and how to add one. */

export interface Suite {
  /** One line for `npm run test:compat -- list`. */
  readonly does: string;
  /** `gate` suites run in `.ci/run`. `nightly` suites run in `test:release`, in `test:nightly`, or when named. */
  readonly tier: 'gate' | 'nightly';
  readonly files: string[];
  /** The suite's options in its full form. */
  readonly full?: string;
  /**
   * The options that replace `full` in the gate, in `test:release` and with `--short`. Add them if the suite takes more
   * than about 90 s on two cores, or draws new seeds.
   */
  readonly short?: string;
  /** Runs the files in their own network, mount and PID namespaces. This needs Linux and root. */
  readonly isSandboxed?: boolean;
  /** A vitest `globalSetup` file. It installs what a sandboxed suite needs, since the sandbox has no network. */
  readonly setup?: string;
  /** No other suite runs concurrently, because this one keeps all cores busy or looks for stalls. */
  readonly isAlone?: boolean;
  /** An environment variable that points to a program that no package registry has. Without it, the tiers skip the suite. */
  readonly needs?: string;
}

type Suites = Record<string, Suite>;

const clients: Suites = {
  kafkajs: {
    does: 'topics, records, groups and offsets with kafkajs',
    tier: 'gate',
    files: ['clients/kafkajs/kafkajs.test.ts'],
  },
  java: {
    does: "topics, records, groups and offsets with Apache Kafka's Java client and its tools",
    tier: 'gate',
    files: ['clients/java/java.test.ts'],
  },
  librdkafka: {
    does: 'topics, records, groups and offsets with librdkafka, through confluent-kafka for Python',
    tier: 'gate',
    files: ['clients/librdkafka/librdkafka.test.ts'],
  },
  'franz-go': {
    does: 'topics, records, groups and offsets with franz-go',
    tier: 'gate',
    files: ['clients/franz-go/franz-go.test.ts'],
  },
  sarama: {
    does: 'topics, records, groups and offsets with sarama',
    tier: 'gate',
    files: ['clients/sarama/sarama.test.ts'],
  },
  'kafka-go': {
    does: 'transactions with kafka-go, which keeps a pool of connections per broker',
    tier: 'gate',
    files: ['clients/kafka-go/kafka-go.test.ts'],
  },
  'kafka-python': {
    does: 'topics, records, groups and offsets with kafka-python',
    tier: 'gate',
    files: ['clients/kafka-python/kafka-python.test.ts'],
  },
  aiokafka: {
    does: 'topics, records, groups and offsets with aiokafka',
    tier: 'gate',
    files: ['clients/aiokafka/aiokafka.test.ts'],
  },
  platformatic: {
    does: 'topics, records, groups and offsets with @platformatic/kafka',
    tier: 'gate',
    files: ['clients/platformatic/platformatic.test.ts'],
  },
  matrix: {
    does: 'every codec of every client, read by every client',
    tier: 'gate',
    files: ['clients/matrix.test.ts'],
  },
  'forgotten-producers': {
    does: 'the idempotent and transactional producers of every client continue after the broker has forgotten them',
    tier: 'nightly',
    files: ['clients/forgotten-producers.test.ts'],
  },
  tls: {
    does: 'kafkajs over TLS, with server and client certificates',
    tier: 'gate',
    files: ['clients/kafkajs/kafkajs.test.ts'],
    full: '--tls',
  },
  'node-shipped': {
    does: 'kafkajs, with the broker on the version of Node inside the executables',
    tier: 'gate',
    files: ['clients/kafkajs/kafkajs.test.ts'],
    full: '--node-shipped',
  },
  'codecs-shipped': {
    does: 'the codec tests on the version of Node inside the executables',
    tier: 'gate',
    files: ['clients/codecs-shipped.test.ts'],
  },
  connect: {
    does: 'Kafka Connect, while workers and the broker are killed',
    tier: 'nightly',
    files: ['clients/connect/connect.test.ts'],
  },
  'mirror-maker': {
    does: 'MirrorMaker 2 between Samsa and Apache Kafka, which are killed in the full run',
    tier: 'nightly',
    files: ['clients/mirror-maker/mirror-maker.test.ts'],
    short: '--short',
  },
  'slow-link': {
    does: 'groups, new topics and transactions of four clients behind a 500 ms round trip',
    tier: 'nightly',
    files: ['clients/slow-link/slow-link.test.ts'],
    short: '--short --groups 2',
  },
  'confluent-go': {
    does: 'the serializers of confluent-kafka-go use the schema registry',
    tier: 'nightly',
    files: ['clients/confluent-go/confluent-go.test.ts'],
  },
  promtool: {
    does: "Prometheus's own parser and linter read /metrics",
    tier: 'nightly',
    files: ['clients/promtool.test.ts'],
  },
  karapace: {
    does: 'the schema registry Karapace; set KARAPACE_PYTHON to a Python that has it installed',
    tier: 'nightly',
    files: ['clients/karapace/karapace.test.ts'],
    needs: 'KARAPACE_PYTHON',
  },
};

const comparison: Suites = {
  lock: {
    does: 'Samsa and Apache Kafka lock each other out of a log directory',
    tier: 'gate',
    files: ['comparison/data-directory/lock.test.ts'],
  },
  'data-directory': {
    does: 'Samsa opens Apache Kafka data directories, and vice versa',
    tier: 'gate',
    files: ['comparison/data-directory/data-directory.test.ts'],
    short: '--short',
  },
  tools: {
    does: "Apache Kafka's command line tools; `-- --record` records their output with Apache Kafka",
    tier: 'nightly',
    files: ['comparison/tools/tools.test.ts'],
  },
  'log-dirs': {
    does: 'a replica moves between log directories, on Samsa and on Apache Kafka',
    tier: 'nightly',
    files: ['comparison/log-dirs/log-dirs.test.ts'],
    short: '--short',
  },
  admin: {
    does: "generated Java Admin client calls, results compared with Apache Kafka's",
    tier: 'nightly',
    files: ['comparison/admin/admin.test.ts'],
    short: '--calls 80',
  },
  differential: {
    does: 'raw requests, responses compared with those of Apache Kafka',
    tier: 'gate',
    files: ['comparison/differential/differential.test.ts'],
    short: '--short',
  },
  'differential-test-mode': {
    does: 'the same comparison with `samsa start --test`, which has the settings of `startBroker()`',
    tier: 'nightly',
    files: ['comparison/differential/differential.test.ts'],
    full: '--test-mode',
    short: '--test-mode --short',
  },
  compaction: {
    does: 'logs compacted by Samsa and by Apache Kafka are byte-identical',
    tier: 'gate',
    files: ['comparison/compaction/compaction.test.ts'],
    short: '--seeds 12',
  },
  sasl: {
    does: 'every SASL mechanism, raw and with each client',
    tier: 'gate',
    files: ['comparison/sasl/sasl.test.ts'],
  },
  identity: {
    does: 'certificates, stores, SASL names and OAuth subjects give the principals that Apache Kafka gives',
    tier: 'nightly',
    files: ['comparison/identity/identity.test.ts'],
  },
  acls: {
    does: 'authorization of every API under every ACL matches Apache Kafka; `-- --record` records its responses',
    tier: 'gate',
    files: ['comparison/acls/acls.test.ts'],
    short: '--recorded',
  },
  'dump-log': {
    does: "`samsa dump-log` and Apache Kafka's DumpLogSegments print the same output",
    tier: 'nightly',
    files: ['comparison/dump-log/dump-log.test.ts'],
    short: '--damages 200',
  },
  releases: {
    does: 'the test broker as Kafka 3.6 to 4.4, compared with each release; `-- --release 3.9` selects one',
    tier: 'nightly',
    files: ['comparison/releases/releases.test.ts'],
    short: '--release 3.7',
  },
  'kafka-3': {
    does: 'directories of Apache Kafka 3.3 to 3.9 migrate to Samsa and back',
    tier: 'nightly',
    files: ['comparison/data-directory/kafka-3.test.ts'],
    short: '--short',
  },
  oauth: {
    does: 'valid and invalid OAUTHBEARER tokens, raw and with three clients, compared with Apache Kafka',
    tier: 'nightly',
    files: ['comparison/sasl/oauth.test.ts'],
  },
  quotas: {
    does: 'throttle times, and Java client rates under quotas, compared with Apache Kafka',
    tier: 'nightly',
    files: ['comparison/quotas/quotas.test.ts'],
  },
  'image-tools': {
    does: "the image's kafka-topics, kafka-configs and other tools print what Apache Kafka's tools print",
    tier: 'nightly',
    files: ['comparison/tools/image-tools.test.ts'],
  },
  workloads: {
    does: 'large honest workloads work on Apache Kafka and on Samsa, with nothing refused, dropped or reordered',
    tier: 'nightly',
    files: ['comparison/workloads/workloads.test.ts'],
    short: '--short',
  },
};

const cluster: Suites = {
  kills: {
    does: 'nodes of a cluster are killed under load; nothing is lost, and replicas are byte-identical',
    tier: 'gate',
    files: ['cluster/kills.test.ts'],
    short: '--kills 12 --round 12',
  },
  balance: {
    does: '`samsa cluster balance`, `replace` and `remove` under load, on Samsa and on Apache Kafka',
    tier: 'nightly',
    files: ['cluster/balance.test.ts'],
    short: '--kinds samsa --short',
  },
  'cluster-clients': {
    does: 'clients in four languages keep working while nodes fail',
    tier: 'nightly',
    files: ['cluster/clients.test.ts'],
    short: '--failures 1',
  },
  mixed: {
    does: 'Samsa and Apache Kafka in one cluster; one replaces the other, and the cluster is upgraded to a new release',
    tier: 'gate',
    files: ['cluster/mixed.test.ts'],
    short: '--short',
  },
  extensions: {
    does: "the CLI and the HTTP API do without Samsa's own requests on Apache Kafka's brokers, also in a mixed cluster",
    tier: 'nightly',
    files: ['cluster/extensions.test.ts'],
  },
  machines: {
    does: 'machines join through one address and are rebalanced under load, then one is lost; the full run needs root',
    tier: 'nightly',
    files: ['cluster/machines.test.ts'],
    short: '--short',
  },
  operations: {
    does: "samsa's commands for reassignments, elections, controllers, features and throttles, on Samsa and on Apache Kafka",
    tier: 'nightly',
    files: ['cluster/operations.test.ts'],
    short: '--brokers samsa',
  },
  failover: {
    does: 'clients resume and nothing is lost when a node is killed, stopped or silent',
    tier: 'nightly',
    files: ['cluster/failover.test.ts'],
    short: '--times 1',
  },
  'cluster-tools': {
    does: "Apache Kafka's replica management tools, against a cluster",
    tier: 'nightly',
    files: ['cluster/admin-tools.test.ts'],
  },
  'cluster-health': {
    does: "`samsa cluster` compared with Apache Kafka's tools, on unhealthy clusters",
    tier: 'nightly',
    files: ['cluster/health.test.ts'],
    short: '--short',
  },
  'many-brokers': {
    does: '12 brokers and 1,000 partitions with three replicas',
    tier: 'nightly',
    files: ['cluster/many.test.ts'],
    short: '--brokers 6 --partitions 200',
  },
  'one-machine': {
    does: '`samsa start --brokers 3`, whose nodes are killed',
    tier: 'nightly',
    files: ['cluster/one-machine.test.ts'],
  },
};

const nemesis = { files: ['faults/nemesis/faults.test.ts'], isSandboxed: true, setup: 'faults/nemesis/setup.ts' };

const faults: Suites = {
  drills: {
    does: 'what operators do to data directories, and three full disks, on Samsa and on Apache Kafka',
    tier: 'nightly',
    files: ['faults/drills/drills.test.ts'],
    short: '--kinds samsa',
  },
  faults: {
    does: 'Java, librdkafka and kafkajs clients see no anomalies in kills, pauses, partitions, clock jumps, full disks, bit rot and power cuts; needs root; `-- --minutes N`',
    tier: 'gate',
    ...nemesis,
    short: '--short',
  },
  planned: {
    does: 'clients with default settings see no duplicate and no fatal error in restarts, elections and reassignments; `-- --against kafka`',
    tier: 'gate',
    files: ['faults/planned/planned.test.ts'],
    short: '--short',
  },
  crash: {
    does: 'a broker is killed under load, and loses no record and no commit',
    tier: 'gate',
    files: ['faults/crash/crash.test.ts'],
    short: '--kills 10 --histories 0',
  },
  'faults-single': {
    does: 'the fault suite on one node that does not flush, without power cuts and bit rot',
    tier: 'nightly',
    ...nemesis,
    short: '--nodes 1 --no-durable --steps 4',
    full: '--nodes 1 --no-durable',
  },
  'faults-durable': {
    does: 'the fault suite with 100 power cuts of one node with default settings',
    tier: 'gate',
    ...nemesis,
    short: '--nodes 1 --faults power-cut --steps 2',
    full: '--nodes 1 --faults power-cut --steps 100',
  },
  'faults-failed-flush': {
    does: 'a log is moved to a real ext4 file system on which a flush fails',
    tier: 'nightly',
    files: ['faults/nemesis/failed-flush.test.ts'],
    isSandboxed: true,
  },
  'stalled-disk': {
    does: 'emulated cloud volumes stall or are saturated; a stalled node hands over, and a busy one does not; needs root',
    tier: 'nightly',
    files: ['faults/nemesis/stalled-disk.test.ts'],
    setup: 'faults/nemesis/stalled-disk.setup.ts',
    isSandboxed: true,
    short: '--short',
    isAlone: true,
  },
  'faults-no-flush': {
    does: 'the fault suite on three nodes that do not flush, of which one at a time may lose power',
    tier: 'nightly',
    ...nemesis,
    short: '--no-durable --steps 4',
    full: '--no-durable',
  },
  'faults-loss': {
    does: 'the fault suite detects the records that a node loses in power cuts if it is not durable',
    tier: 'nightly',
    ...nemesis,
    full: '--nodes 1 --no-durable --faults power-cut --steps 2 --expect-loss',
  },
  'faults-kafka': {
    does: 'the fault suite on Apache Kafka, as the control',
    tier: 'nightly',
    ...nemesis,
    short: '--kind kafka --steps 1',
    full: '--kind kafka',
  },
};

const features: Suites = {
  groups: {
    does: 'group members using four clients join, leave and die, and the coordinating broker is killed; each partition has one owner at any time',
    tier: 'nightly',
    files: ['features/groups/groups.test.ts'],
    short: '--short',
  },
  'group-migration': {
    does: 'Java and librdkafka consumers change their group protocol and back, one at a time under load',
    tier: 'nightly',
    files: ['features/groups/migration.test.ts'],
    short: '--short',
  },
  reset: {
    does: "Java's consumers, Kafka Streams and a queue worker stay connected while a test broker or cluster is reset",
    tier: 'nightly',
    files: ['features/reset/reset.test.ts'],
  },
  'tiered-handover': {
    does: 'Samsa and Apache Kafka read what the other has moved to remote storage',
    tier: 'nightly',
    files: ['features/tiered-storage/handover.test.ts'],
    short: '--turns samsa,kafka,samsa',
  },
  'tiered-s3': {
    does: '20 GB go through a topic with 1 GB of local retention to SeaweedFS, and are read while a producer writes; `-- --megabytes N`',
    tier: 'nightly',
    files: ['features/tiered-storage/s3.test.ts'],
    short: '--megabytes 40 --short',
  },
  transactions: {
    does: 'transactional producers of every client',
    tier: 'gate',
    files: ['features/transactions/clients.test.ts'],
  },
  streams: {
    does: 'Kafka Streams counts each word exactly once in a streams group while instances and brokers are killed',
    tier: 'nightly',
    files: ['features/transactions/streams.test.ts'],
    short: '--seeds 1 --classic-seeds 1 --kills 3 --no-waits',
  },
  queue: {
    does: 'samsa-kafka/queue scenarios on Samsa and Apache Kafka, and the examples in the guide and the reference',
    tier: 'gate',
    files: ['features/queue/worker.test.ts', 'features/queue/docs.test.ts'],
  },
  'queue-kills': {
    does: 'workers and brokers are killed; every record is accepted, held by one worker at a time, and never redelivered once confirmed',
    tier: 'nightly',
    files: ['features/queue/kills.test.ts'],
    short: '--seconds 20 --workers 4',
  },
  'share-clients': {
    does: 'share consumers of Java, librdkafka and franz-go behave the same with Samsa and with Apache Kafka',
    tier: 'nightly',
    files: ['features/share-groups/clients.test.ts'],
    short: '--short',
  },
  http: {
    does: 'the curl examples in the docs, and an HTTP load test',
    tier: 'gate',
    files: ['features/http/http.test.ts'],
    short: '--seconds 2',
  },
  cli: {
    does: "Samsa's own commands, against Samsa and Apache Kafka",
    tier: 'nightly',
    files: ['features/cli/cli.test.ts'],
  },
  console: {
    does: 'every page of the console in Chromium',
    tier: 'gate',
    files: ['features/console/console.test.ts'],
    short: '--short',
  },
  'console-records': {
    does: 'the console exports and redrives records without changing their bytes or order',
    tier: 'gate',
    files: ['features/console/records.test.ts'],
  },
  'console-plain-schemas': {
    does: "the console sets a topic's plain schema, and Python's protobuf reads what it sends",
    tier: 'gate',
    files: ['features/console/plain-schemas.test.ts'],
  },
  'console-dead-letters': {
    does: "the console shows a Spring dead letter in full, explains a search's results, and follows a search live",
    tier: 'nightly',
    files: ['features/console/dead-letters.test.ts'],
  },
  'console-frameworks': {
    does: 'the console shows and redrives the dead letters that Spring and Kafka Connect write',
    tier: 'nightly',
    files: ['features/console/frameworks.test.ts'],
  },
  'console-mistakes': {
    does: 'the console survives double clicks, lost responses and changes made elsewhere, and its pages agree',
    tier: 'nightly',
    files: ['features/console/mistakes.test.ts'],
  },
  'console-plans': {
    does: 'every console action that deletes, overwrites or sends, with data that changes while its dialog is open',
    tier: 'nightly',
    files: ['features/console/plans.test.ts'],
  },
  'console-sign-in': {
    does: 'signing in to the console over HTTPS with a password, a token or a certificate, and deleting a user of a cluster',
    tier: 'nightly',
    files: ['features/console/sign-in.test.ts'],
  },
  'console-three-brokers': {
    does: "the console's export and redrive on three brokers, and an operation that a restart interrupts",
    tier: 'nightly',
    files: ['features/console/three-brokers.test.ts'],
  },
  'console-cluster': {
    does: "the console's cluster operations in Chromium, while nodes are killed",
    tier: 'nightly',
    files: ['features/console/cluster.test.ts'],
  },
  'console-failover': {
    does: "the console's redrive in Chromium, while a partition leader is killed",
    tier: 'nightly',
    files: ['features/console/failover.test.ts'],
  },
  shells: {
    does: 'each kind of command with a terminal, a pipe, a file, /dev/null or nothing as each standard stream',
    tier: 'nightly',
    files: ['features/cli/shells.test.ts'],
    short: '--short',
  },
  browser: {
    does: 'server-sent events, WebSockets, authentication and origins in Chromium',
    tier: 'gate',
    files: ['features/http/browser.test.ts', 'features/http/login.test.ts', 'features/http/origins.test.ts'],
    short: '--short',
  },
  mirror: {
    does: 'Kafka Streams and consumers move from Apache Kafka to three Samsa nodes with a mirror, while brokers are killed',
    tier: 'gate',
    files: ['features/mirror/mirror.test.ts'],
    short: '--short',
  },
  backup: {
    does: 'Samsa and Apache Kafka are backed up under load, deleted, and restored to the end and to times in the middle',
    tier: 'gate',
    files: ['features/backup/backup.test.ts'],
    short: '--short',
  },
  slice: {
    does: 'a test broker starts from a slice of Apache Kafka, and connected consumers read the same records in each test',
    tier: 'nightly',
    files: ['features/backup/slice.test.ts'],
  },
  'rest-proxy': {
    does: "Confluent's REST Proxy client",
    tier: 'gate',
    files: ['features/rest-proxy/rest-proxy.test.ts'],
  },
  websockets: {
    does: '1,000 concurrent WebSocket consumers',
    tier: 'nightly',
    files: ['features/http/many.test.ts'],
    short: '--records 36',
  },
  openapi: {
    does: 'HTTP requests generated from the OpenAPI document',
    tier: 'nightly',
    files: ['features/http/fuzz.test.ts'],
    short: '--examples 10',
  },
  delayed: {
    does: 'a million delayed messages with killed brokers; `-- --no-kills --messages 30000 --rate 1000` measures lateness when cold',
    tier: 'nightly',
    files: ['features/delayed/delayed.test.ts'],
    short: '--messages 4000 --rate 1000 --slowdown 4',
  },
  'delayed-kafka': {
    does: 'delayed messages with Java and librdkafka producers, in a mixed cluster, and in a directory that Apache Kafka opens',
    tier: 'nightly',
    files: [
      'features/delayed/producers.test.ts',
      'features/delayed/mixed.test.ts',
      'features/delayed/apache-kafka.test.ts',
    ],
  },
  'share-kafka-tests': {
    does: "Apache Kafka's own share group tests, unchanged",
    tier: 'nightly',
    files: ['features/share-groups/kafka-tests.test.ts'],
  },
  'share-directories': {
    does: 'Samsa resumes share groups from an Apache Kafka data directory, and vice versa',
    tier: 'nightly',
    files: ['features/share-groups/directories.test.ts'],
  },
  'share-mixed': {
    does: 'share groups with leaders and coordinators split between Samsa and Apache Kafka',
    tier: 'nightly',
    files: ['features/share-groups/mixed.test.ts'],
  },
  schemas: {
    does: "Confluent's clients for Java, Python and Node use the schema registry, and so does Flink; Avro compatibility results match Confluent's",
    tier: 'gate',
    files: ['features/schemas/schemas.test.ts'],
    short: '--short --values 500',
  },
  'plain-protobuf': {
    does: 'Protobuf from protoc and librdkafka, without a schema ID, is found, corrected and replayed through each interface',
    tier: 'nightly',
    files: ['features/plain-protobuf/plain-protobuf.test.ts'],
  },
  flink: {
    does: "Flink's exactly-once sink, while its job and the broker are killed",
    tier: 'nightly',
    files: ['features/transactions/flink.test.ts'],
  },
  'console-findings': {
    does: 'the console shows why a group is stuck, the connected clients, and a trace',
    tier: 'nightly',
    files: ['features/console/findings.test.ts'],
  },
  'large-groups': {
    does: 'a group of 1,000 members settles; memory use of 10,000 groups',
    tier: 'nightly',
    files: ['features/groups/scale.test.ts'],
    isAlone: true,
  },
};

const diagnostics: Suites = {
  lag: {
    does: "slow consumers in three libraries fall behind; lag agrees with Kafka's tools and reaches a real Prometheus",
    tier: 'nightly',
    files: ['diagnostics/findings/lag.test.ts'],
  },
  findings: {
    does: 'kafkajs, librdkafka and Java make classic mistakes, which Samsa names; their corrected twins cause nothing',
    tier: 'gate',
    files: ['diagnostics/findings/findings.test.ts'],
    short: '--short',
  },
  chaos: {
    does: '`samsa chaos` finds the bugs planted in kafkajs, librdkafka and Java applications and passes their fixes',
    tier: 'nightly',
    files: ['diagnostics/chaos/clients.test.ts'],
    short: '--short --replays 1 --runs 4',
  },
  'chaos-services': {
    does: '`samsa chaos` gives the right verdict and cause for APIs, relays, sagas, dual writes, outages and bad records',
    tier: 'gate',
    files: ['diagnostics/chaos/services.test.ts'],
    short: '--short',
  },
  'chaos-incidents': {
    does: '`samsa chaos` finds the bugs behind failed and hanging calls, outages, repeated input, backlogs and rebalances',
    tier: 'nightly',
    files: ['diagnostics/chaos/incidents.test.ts'],
    short: '--short',
  },
  'chaos-calls': {
    does: '`samsa chaos` finds double charges, missing timeouts and endless retries at any API call of an input',
    tier: 'nightly',
    files: ['diagnostics/chaos/calls.test.ts'],
    short: '--short',
  },
  'chaos-batches': {
    does: '`samsa chaos` finds services that commit an unfinished record on SIGTERM, on close or ahead of a retry',
    tier: 'nightly',
    files: ['diagnostics/chaos/batches.test.ts'],
  },
  'chaos-deliveries': {
    does: '`samsa chaos` finds the bugs that need other batches, passes an uploader, and takes no for an answer',
    tier: 'nightly',
    files: ['diagnostics/chaos/deliveries.test.ts'],
    short: '--short',
  },
  'chaos-verdicts': {
    does: 'no bug hides behind an excuse of `samsa chaos`, or behind a line that it advises',
    tier: 'nightly',
    files: ['diagnostics/chaos/verdicts.test.ts', 'diagnostics/chaos/retries.test.ts'],
    short: '--short',
  },
  'chaos-controls': {
    does: '`samsa chaos` does not blame a fault for output that depends on time or on the instance, but finds the bugs next to it',
    tier: 'nightly',
    files: ['diagnostics/chaos/controls.test.ts'],
    short: '--short',
  },
  'chaos-streams': {
    does: '`samsa chaos` passes a Kafka Streams service with a punctuator, and names the bugs in its state and settings',
    tier: 'nightly',
    files: ['diagnostics/chaos/streams.test.ts'],
    short: '--runs 2 --replays 1',
  },
  'chaos-guide': {
    does: 'docs/guides/testing/chaos.md runs as written, with PostgreSQL and Podman',
    tier: 'nightly',
    files: ['diagnostics/chaos/guide.test.ts'],
    setup: 'diagnostics/chaos/guide.setup.ts',
    isSandboxed: true,
    short: '--short',
  },
  'chaos-kafka': {
    does: 'the bugs that `samsa chaos` finds also lose or duplicate records on Apache Kafka',
    tier: 'nightly',
    files: ['diagnostics/chaos/apache-kafka.test.ts'],
    short: '--short',
  },
  'findings-applications': {
    does: "the clients' own suites, Kafka's tools, Streams and Connect cause no warning that is not true",
    tier: 'nightly',
    files: ['diagnostics/findings/applications.test.ts'],
    short: '--short',
  },
  'findings-rolling': {
    does: 'correct clients cause no warning in 30 minutes of rolling restarts of themselves and the brokers; `-- --minutes N`',
    tier: 'nightly',
    files: ['diagnostics/findings/rolling.test.ts'],
    short: '--minutes 1',
  },
};

const load: Suites = {
  bench: {
    does: 'the benchmarks’ raw load generators; they fail if an acknowledged record is missing',
    tier: 'nightly',
    files: ['load/bench.test.ts'],
    short: '--short',
  },
  garbage: {
    does: "steady produce and fetch requests leave almost nothing in V8's old generation",
    tier: 'gate',
    files: ['load/garbage.test.ts'],
  },
  'short-lived-producers': {
    does: 'a million idempotent producers on a heap of 256 MB, beside a steady one; `-- --producers N --partitions N`',
    tier: 'nightly',
    files: ['load/short-lived-producers.test.ts'],
    short: '--producers 100000',
    isAlone: true,
  },
  churn: {
    does: '120 minutes of steady traffic and short-lived topics, groups, queues and clients; memory and file descriptors level off; `-- --minutes N`',
    tier: 'nightly',
    files: ['load/churn.test.ts'],
    short: '--short',
    isAlone: true,
  },
  fairness: {
    does: 'heavy requests from one client do not stall others',
    tier: 'nightly',
    files: ['load/fairness/fairness.test.ts'],
    short: '--short',
    isAlone: true,
  },
  'hostile-input': {
    does: 'oversized, numerous and expanding values in every API and HTTP route stall no other client',
    tier: 'nightly',
    files: ['load/hostile-input/hostile-input.test.ts', 'load/hostile-input/registry.test.ts'],
    short: '--short',
    isAlone: true,
  },
  partitions: {
    does: 'restarts, memory and file descriptors with 10,000 partitions',
    tier: 'nightly',
    files: ['load/partitions.test.ts', 'load/metadata-changes.test.ts'],
  },
  'metadata-limits': {
    does: 'metadata changes with 100,000 partitions',
    tier: 'nightly',
    files: ['load/metadata-limits.test.ts'],
  },
};

const packaging: Suites = {
  'npm-start': {
    does: '`npm start` serves requests, and stops when npm is stopped',
    tier: 'gate',
    files: ['packaging/npm-start.test.ts'],
  },
  artefacts: {
    does: 'release artefacts: the single files, the image and the Helm chart; needs root',
    tier: 'nightly',
    files: [
      'packaging/artefacts/release.test.ts',
      'packaging/artefacts/chart.test.ts',
      'packaging/artefacts/single-file.test.ts',
      'packaging/artefacts/image.test.ts',
    ],
    setup: 'packaging/artefacts/setup.ts',
    isSandboxed: true,
    short: '--short',
  },
  'npm-versions': {
    does: 'the command and the package install from a fresh clone and from git as documented, with npm 11 and 12',
    tier: 'nightly',
    files: ['packaging/npm-versions.test.ts'],
  },
  npx: {
    does: 'the packed npm package runs with npx in an empty directory',
    tier: 'nightly',
    files: ['packaging/artefacts/npx.test.ts'],
  },
  chart: {
    does: "the Helm chart's pods in Podman are installed, upgraded, grown, drained and recovered under traffic; needs root",
    tier: 'nightly',
    files: ['packaging/production/chart.test.ts'],
    setup: 'packaging/production/chart.setup.ts',
    isSandboxed: true,
    short: '--short',
    isAlone: true,
  },
  production: {
    does: 'the commands of docs/guides/operating/production.md run on machines with systemd, watched by Prometheus; needs root',
    tier: 'nightly',
    files: ['packaging/production/alerts.test.ts', 'packaging/production/guide.test.ts'],
    setup: 'packaging/production/guide.setup.ts',
    isSandboxed: true,
    short: '--short',
  },
  embedded: {
    does: 'the published package, installed in a separate project',
    tier: 'gate',
    files: ['packaging/embedded/embedded.test.ts'],
    short: '--short',
  },
  runtimes: {
    does: 'the library and the commands on Bun and Deno',
    tier: 'nightly',
    files: ['packaging/runtimes/runtimes.test.ts'],
  },
  'first-steps': {
    does: 'every code block in the README and the broker and Node quick starts, run as a new user would paste it',
    tier: 'gate',
    files: ['packaging/first-steps.test.ts'],
    short: '--short',
  },
  examples: {
    does: 'the services in examples/ pass their tests, and `samsa chaos` finds their bugs and passes their fixes',
    tier: 'gate',
    files: ['packaging/examples.test.ts'],
    short: '--short',
  },
  jvm: {
    does: 'the JUnit extension: its API, the download, and killed JVMs',
    tier: 'gate',
    files: ['packaging/jvm/jvm.test.ts'],
    short: '--short',
  },
  'jvm-spring': {
    does: 'the released jar in new and old Spring Boot, Surefire and Gradle, timed against @EmbeddedKafka; `-- --boot VERSION`',
    tier: 'nightly',
    files: ['packaging/jvm/spring.test.ts'],
    short: '--short',
  },
  next: {
    does: 'a Next.js app that uses samsa-kafka/queue builds with Turbopack and webpack, without configuration, and runs a job',
    tier: 'nightly',
    files: ['packaging/next/next.test.ts'],
  },
  python: {
    does: 'the Python wheels and the pytest plugin, without Node; prints startup and reset times',
    tier: 'gate',
    files: ['packaging/python/python.test.ts'],
    short: '--short',
  },
  'recipe-go': {
    does: 'the Go recipe of docs/recipes, which needs no Docker',
    tier: 'nightly',
    files: ['packaging/recipes/go.test.ts'],
  },
  'recipe-confluent-javascript': {
    does: 'the recipe for @confluentinc/kafka-javascript; needs a C++ compiler if it cannot download its binary',
    tier: 'nightly',
    files: ['packaging/recipes/confluent-javascript.test.ts'],
    isAlone: true,
  },
  compose: {
    does: 'Compose files for other Kafka images, with their health checks, start scripts and init jobs; needs root; `-- --file PATH` runs your own',
    tier: 'nightly',
    files: ['packaging/compose/compose.test.ts'],
    setup: 'packaging/compose/setup.ts',
    isSandboxed: true,
  },
  recipes: {
    does: 'the recipes of docs/recipes: Testcontainers, NestJS, GitHub Actions, Compose; needs root',
    tier: 'nightly',
    files: ['packaging/recipes/recipes.test.ts'],
    setup: 'packaging/recipes/setup.ts',
    isSandboxed: true,
    short: '--short',
  },
  windows: {
    does: 'the Windows executable and npm package under Wine, with real clients and a soak test; needs root; `-- --minutes N`',
    tier: 'nightly',
    files: ['packaging/platforms/windows.test.ts'],
    short: '--minutes 1',
    isAlone: true,
  },
  'windows-tests': {
    does: '`npm test` under Wine; needs root',
    tier: 'nightly',
    files: ['packaging/platforms/windows-tests.test.ts'],
    short: '--tests test/common/platform/ --tests test/cli/signals',
    isAlone: true,
  },
  platforms: {
    does: 'a case-insensitive disk, 256 open files, arm64 and musl; needs root',
    tier: 'nightly',
    files: ['packaging/platforms/platforms.test.ts'],
  },
  'release-checks': {
    does: 'the checks that block a release: the audits, against a stub registry, and the test of the installed package',
    tier: 'nightly',
    files: ['packaging/release-checks.test.ts'],
  },
  site: {
    does: 'builds the website, and checks its links, search and accessibility in Chromium',
    tier: 'nightly',
    files: ['packaging/site/site.test.ts'],
  },
};

/** Suites start in this order. The short ones are last, so that no core sits idle at the end. */
export const suites: Suites = {
  ...cluster,
  ...faults,
  ...diagnostics,
  ...comparison,
  ...packaging,
  ...features,
  ...load,
  ...clients,
};
