/**
 * The standalone suites of `npm run test:compat`, which start their own brokers. The longest come first, so that no
 * core sits idle at the end.
 *
 * - `does`: a one-line description for the suite list
 * - `tier`: `gate` suites run in `.ci/run`. `nightly` suites run in `npm run test:release`, in `npm run test:nightly`, or
 *   when named.
 * - `programs`: run in sequence; each prints `ok …` or `not ok …` per scenario, and fails if it prints neither
 * - `short`: environment variables and arguments that replace `args` in the gate, in `npm run test:release` and with
 *   `--short`. Add them if the suite takes more than about 90 s on two cores, or draws new seeds.
 * - `args`: environment variables and arguments for the full run
 * - `needs`: an environment variable that points to a program that no package registry has. The suite is reported as
 *   skipped if it is not set.
 * - `isAlone`: no other suite runs concurrently, because this one keeps all cores busy or looks for stalls
 */
export const suites = {
  kills: {
    does: 'nodes of a cluster are killed under load; nothing is lost, and replicas are byte-identical',
    tier: 'gate',
    programs: ['cluster/kills.mjs'],
    short: '--kills 12 --round 12',
  },
  balance: {
    does: '`samsa cluster balance`, `replace` and `remove` under load, on Samsa and on Apache Kafka',
    tier: 'nightly',
    programs: ['cluster/balance.mjs'],
    short: '--kinds samsa --short',
  },
  drills: {
    does: 'what operators do to data directories, and three full disks, on Samsa and on Apache Kafka',
    tier: 'nightly',
    programs: ['faults/drills/drills.mjs'],
    short: '--kind samsa',
  },
  'cluster-clients': {
    does: 'clients in four languages keep working while nodes fail',
    tier: 'nightly',
    programs: ['cluster/clients.mjs'],
    short: '--failures 1',
  },
  mixed: {
    does: 'Samsa and Apache Kafka in one cluster; one replaces the other, and the cluster is upgraded to a new release',
    tier: 'gate',
    programs: ['cluster/mixed.mjs'],
    short: '--only brokers --short',
  },
  groups: {
    does: 'group members using four clients join, leave and die, and the coordinating broker is killed; each partition has one owner at any time',
    tier: 'nightly',
    programs: ['features/groups/groups.mjs'],
    short: '--only mixed --short',
  },
  faults: {
    does: 'Java and librdkafka clients see no anomalies in kills, pauses, partitions, clock jumps, full disks, bit rot and power cuts; needs root; `-- --minutes N`',
    tier: 'gate',
    programs: ['faults/nemesis/faults.mjs'],
    short: '--short',
  },
  artefacts: {
    does: 'release artefacts: the package with npx, the single files, the Python wheel, the image and the Helm chart; needs root',
    tier: 'nightly',
    programs: ['packaging/artefacts/artefacts.mjs'],
    short: '--short',
  },
  chart: {
    does: "the Helm chart's pods in Podman are installed, upgraded, grown, drained and recovered under traffic; needs root",
    tier: 'nightly',
    programs: ['packaging/production/chart.mjs'],
    short: 'SCENARIO=installs|grows|without|recovers',
    isAlone: true,
  },
  production: {
    does: 'the commands of docs/production.md run on machines with systemd, watched by Prometheus; needs root',
    tier: 'nightly',
    programs: ['packaging/production/alerts.mjs', 'packaging/production/guide.mjs'],
    short: '--short',
  },
  findings: {
    does: 'kafkajs, librdkafka and Java make classic mistakes, which Samsa names; their corrected twins cause nothing; `-- --only NAME`',
    tier: 'gate',
    programs: ['diagnostics/findings/findings.mjs'],
    short: '--short',
  },
  chaos: {
    does: '`samsa chaos` finds the bugs planted in kafkajs, librdkafka and Java applications and passes their fixes; its guide runs as written',
    // Applications that keep running are judged by real-time windows. The gate has test/cli/chaos/.
    tier: 'nightly',
    programs: ['diagnostics/chaos/chaos.mjs', 'diagnostics/chaos/guide.mjs'],
    short: '--only bugs,fixed --clients librdkafka --designs swallowed-error --replays 1 --runs 4',
  },
  'chaos-kafka': {
    does: 'the bugs that `samsa chaos` finds also lose or duplicate records on Apache Kafka',
    tier: 'nightly',
    programs: ['diagnostics/chaos/apache-kafka.mjs'],
    short: '--clients librdkafka --designs commit-first,swallowed-error',
  },
  reset: {
    does: "Java's consumers, Kafka Streams and a queue worker stay connected while a test broker or cluster is reset",
    tier: 'nightly',
    programs: ['features/reset/reset.mjs'],
  },
  embedded: {
    does: 'the published package, installed in a separate project',
    tier: 'gate',
    programs: ['packaging/embedded/embedded.mjs'],
    short: '--short',
  },
  runtimes: {
    does: 'the library and the commands on Bun and Deno; `-- NAME` runs one',
    tier: 'gate',
    programs: ['packaging/runtimes/runtimes.mjs'],
  },
  'data-directory': {
    does: 'Samsa opens Apache Kafka data directories, and vice versa',
    tier: 'gate',
    programs: ['comparison/data-directory/data-directory.mjs'],
    short: 'ONLY=golden,there-and-back --short',
  },
  'tiered-handover': {
    does: 'Samsa and Apache Kafka read what the other has moved to remote storage',
    tier: 'gate',
    programs: ['features/tiered-storage/handover.mjs'],
    short: '--turns samsa,kafka,samsa',
  },
  'tiered-s3': {
    does: '20 GB go through a topic with 1 GB of local retention to SeaweedFS, and are read while a producer writes; `-- --megabytes N`',
    tier: 'nightly',
    programs: ['features/tiered-storage/s3.mjs'],
    short: '--megabytes 40 --short',
  },
  transactions: {
    does: 'transactional producers of every client',
    tier: 'gate',
    programs: ['features/transactions/clients.mjs'],
  },
  streams: {
    does: 'Kafka Streams counts each word exactly once in a streams group while instances and brokers are killed',
    tier: 'nightly',
    programs: ['features/transactions/streams.mjs'],
    short: 'SEEDS=1 CLASSIC_SEEDS=1 KILLS=3 WAITS=0',
  },
  queue: {
    does: 'samsa-kafka/queue scenarios on Samsa and Apache Kafka, and the examples in docs/queues.md',
    tier: 'gate',
    programs: ['features/queue/worker.mjs', 'features/queue/docs.mjs'],
  },
  'queue-kills': {
    does: 'workers and brokers are killed; every record is accepted, held by one worker at a time, and never redelivered once confirmed',
    tier: 'nightly',
    programs: ['features/queue/kills.mjs'],
    short: '--seconds 20 --workers 4',
  },
  tools: {
    does: "Apache Kafka's command line tools; `-- --record` records their output with Apache Kafka",
    tier: 'gate',
    programs: ['comparison/tools/tools.mjs'],
  },
  'share-clients': {
    does: 'share consumers of Java, librdkafka and franz-go behave the same with Samsa and with Apache Kafka',
    tier: 'gate',
    programs: ['features/share-groups/clients.mjs'],
    short: '--brokers samsa',
  },
  machines: {
    does: 'machines join through one address and are rebalanced under load, then one is lost; the full run needs root',
    tier: 'nightly',
    programs: ['cluster/machines.mjs'],
    short: '--short',
  },
  'log-dirs': {
    does: 'a replica moves between log directories, on Samsa and on Apache Kafka',
    tier: 'gate',
    programs: ['comparison/log-dirs/log-dirs.mjs'],
    short: '--short',
  },
  http: {
    does: 'the curl examples in the docs, and an HTTP load test',
    tier: 'gate',
    programs: ['features/http/http.mjs'],
    short: 'LOAD_SECONDS=2',
  },
  cli: {
    does: "Samsa's own commands, against Samsa and Apache Kafka",
    tier: 'nightly',
    programs: ['features/cli/cli.mjs'],
  },
  console: {
    does: 'every page of the console in Chromium',
    tier: 'gate',
    programs: ['features/console/console.mjs'],
    short: '--short',
  },
  'console-cluster': {
    does: "the console's cluster operations in Chromium, while nodes are killed",
    tier: 'nightly',
    programs: ['features/console/cluster.mjs'],
  },
  operations: {
    does: "samsa's commands for reassignments, elections, controllers, features and throttles, on Samsa and on Apache Kafka",
    tier: 'nightly',
    programs: ['cluster/operations.mjs'],
    short: '--brokers samsa',
  },
  'first-steps': {
    does: 'every code block in the README and the broker and Node quick starts, run as a new user would paste it',
    tier: 'gate',
    programs: ['packaging/first-steps.mjs'],
  },
  shells: {
    does: 'each kind of command with a terminal, a pipe, a file, /dev/null or nothing as each standard stream; `-- WORD` chooses commands',
    tier: 'nightly',
    programs: ['features/cli/shells.mjs'],
    short: 'consume start',
  },
  admin: {
    does: "generated Java Admin client calls, results compared with Apache Kafka's",
    tier: 'nightly',
    programs: ['comparison/admin/differential.mjs'],
    short: 'CALLS=80',
  },
  differential: {
    does: 'raw requests of six kinds, responses compared with those of Apache Kafka',
    tier: 'gate',
    programs: ['comparison/differential/differential.mjs'],
    short: 'transactions',
  },
  connect: {
    does: 'Kafka Connect, while workers and the broker are killed',
    tier: 'nightly',
    programs: ['clients/connect/connect.mjs'],
  },
  browser: {
    does: 'server-sent events, WebSockets and authentication in Chromium',
    tier: 'gate',
    // These programs run one after the other, because both install the same packages.
    programs: ['features/http/browser.mjs', 'features/http/login.mjs'],
    short: '--short',
  },
  mirror: {
    does: 'Kafka Streams and consumers move from Apache Kafka to three Samsa nodes with a mirror, while brokers are killed',
    tier: 'gate',
    programs: ['features/mirror/mirror.mjs'],
    short: '--short',
  },
  backup: {
    does: 'Samsa and Apache Kafka are backed up under load, deleted, and restored to the end and to times in the middle',
    tier: 'gate',
    programs: ['features/backup/backup.mjs'],
    short: 'samsa --file',
  },
  jvm: {
    does: 'the JUnit extension: its API, the download, and killed JVMs',
    tier: 'gate',
    programs: ['packaging/jvm/jvm.mjs'],
    short: '--short',
  },
  'jvm-spring': {
    does: 'the released jar in Spring Boot and Surefire, timed against @EmbeddedKafka; `-- --boot VERSION`, `-- WORD` chooses scenarios',
    tier: 'nightly',
    programs: ['packaging/jvm/spring.mjs'],
    short: 'forks',
  },
  'mirror-maker': {
    does: 'MirrorMaker 2 between Samsa and Apache Kafka, which are killed in the full run',
    tier: 'nightly',
    programs: ['clients/mirror-maker/mirror-maker.mjs'],
    short: 'KILLS=0',
  },
  compaction: {
    does: 'logs compacted by Samsa and by Apache Kafka are byte-identical',
    tier: 'gate',
    programs: ['comparison/compaction/differential.mjs'],
    short: 'SEED=1 SEEDS=12',
  },
  crash: {
    does: 'a broker is killed under load, and loses no record and no commit',
    tier: 'gate',
    programs: ['faults/crash/crash.mjs'],
    short: 'RUNS=10 SEED=1 HISTORIES=0',
  },
  sasl: {
    does: 'every SASL mechanism, raw and with each client',
    tier: 'gate',
    programs: ['comparison/sasl/sasl.mjs'],
  },
  acls: {
    does: 'authorization of every API under every ACL matches Apache Kafka; `-- --record` records its responses',
    tier: 'gate',
    programs: ['comparison/acls/acls.mjs'],
    short: '--recorded',
  },
  'rest-proxy': {
    does: "Confluent's REST Proxy client",
    tier: 'gate',
    programs: ['features/rest-proxy/rest-proxy.mjs'],
  },
  'dump-log': {
    does: "`samsa dump-log` and Apache Kafka's DumpLogSegments print the same output",
    tier: 'gate',
    programs: ['comparison/dump-log/differential.mjs'],
    short: 'DAMAGES=200 SEED=1',
  },
  bench: {
    does: 'the benchmarks’ raw load generators; they fail if an acknowledged record is missing',
    tier: 'gate',
    programs: ['../bench/bench.mjs'],
    short: 'produce-small-16 peak-rate --against none --rounds 1 --seconds 1 --warmup 0',
  },
  garbage: {
    does: "steady produce and fetch requests leave almost nothing in V8's old generation",
    tier: 'gate',
    programs: ['load/garbage.mjs'],
  },
  websockets: {
    does: '1,000 concurrent WebSocket consumers',
    tier: 'gate',
    programs: ['features/http/many.mjs'],
    short: 'RECORDS=36',
  },
  openapi: {
    does: 'HTTP requests generated from the OpenAPI document',
    tier: 'nightly',
    programs: ['features/http/fuzz.mjs'],
    short: 'EXAMPLES=10',
  },
  'faults-single': {
    does: 'the fault suite on one node, without power cuts and bit rot',
    tier: 'nightly',
    programs: ['faults/nemesis/faults.mjs'],
    short: '--nodes 1 --steps 4',
    args: '--nodes 1',
  },
  'faults-durable': {
    does: 'the fault suite with 100 power cuts of one durable node',
    tier: 'gate',
    programs: ['faults/nemesis/faults.mjs'],
    short: '--nodes 1 --durable --faults power-cut --steps 2',
    args: '--nodes 1 --durable --faults power-cut --steps 100',
  },
  'faults-failed-flush': {
    does: 'a log is moved to a real ext4 file system on which a flush fails',
    tier: 'nightly',
    programs: ['faults/nemesis/failed-flush.mjs'],
  },
  'faults-durable-cluster': {
    does: 'the fault suite on three durable nodes, which may all lose power at once',
    tier: 'nightly',
    programs: ['faults/nemesis/faults.mjs'],
    short: '--durable --steps 4',
    args: '--durable',
  },
  'faults-loss': {
    does: 'the fault suite detects the records that a node loses in power cuts if it is not durable',
    tier: 'nightly',
    programs: ['faults/nemesis/faults.mjs'],
    args: '--nodes 1 --faults power-cut --steps 2 --expect-loss',
  },
  'faults-kafka': {
    does: 'the fault suite on Apache Kafka, as the control',
    tier: 'nightly',
    programs: ['faults/nemesis/faults.mjs'],
    short: '--kind kafka --steps 1',
    args: '--kind kafka',
  },
  next: {
    does: 'a Next.js app that uses samsa-kafka/queue builds with Turbopack and webpack, without configuration, and runs a job',
    tier: 'nightly',
    programs: ['packaging/next/next.mjs'],
  },
  'slow-link': {
    does: 'groups, new topics and transactions of four clients behind a 500 ms round trip; `-- WORD` chooses cases',
    tier: 'nightly',
    programs: ['clients/slow-link/slow-link.mjs'],
    short: 'librdkafka --groups 2',
  },
  'kafka-3': {
    does: 'directories of Apache Kafka 3.3 to 3.9 migrate to Samsa and back; `-- 3.3` chooses releases',
    tier: 'nightly',
    programs: ['comparison/data-directory/kafka-3.mjs'],
    short: '3.3',
  },
  oauth: {
    does: 'valid and invalid OAUTHBEARER tokens, raw and with three clients, compared with Apache Kafka',
    tier: 'nightly',
    programs: ['comparison/sasl/oauth.mjs'],
  },
  quotas: {
    does: 'throttle times, and Java client rates under quotas, compared with Apache Kafka',
    tier: 'nightly',
    programs: ['comparison/quotas/quotas.mjs'],
  },
  python: {
    does: 'the Python wheels and the pytest plugin, without Node; prints startup and reset times',
    tier: 'gate',
    programs: ['packaging/python/python.mjs'],
    short: '--short',
  },
  'recipe-go': {
    does: 'the Go recipe of docs/recipes, which needs no Docker',
    tier: 'nightly',
    programs: ['packaging/recipes/go.mjs'],
  },
  compose: {
    does: 'Compose files for other Kafka images, with their health checks, start scripts and init jobs; needs root; `-- FILE` runs your own',
    tier: 'nightly',
    programs: ['packaging/compose/compose.mjs'],
  },
  'image-tools': {
    does: "the image's kafka-topics, kafka-configs and other tools print what Apache Kafka's tools print",
    tier: 'nightly',
    programs: ['comparison/tools/image-tools.mjs'],
  },
  recipes: {
    does: 'the recipes of docs/recipes: Testcontainers, NestJS, GitHub Actions, Compose; needs root; `-- PREFIX` selects recipes',
    tier: 'nightly',
    programs: ['packaging/recipes/recipes.mjs'],
    short: 'testcontainers-node nestjs',
  },
  delayed: {
    does: 'a million delayed messages with killed brokers; `-- --no-kills --messages 30000 --rate 1000` measures lateness when cold',
    tier: 'gate',
    programs: ['features/delayed/delayed.mjs'],
    short: '--messages 4000 --rate 1000 --slowdown 4',
  },
  'delayed-kafka': {
    does: 'delayed messages with Java and librdkafka producers, in a mixed cluster, and in a directory that Apache Kafka opens',
    tier: 'nightly',
    programs: ['features/delayed/producers.mjs', 'features/delayed/mixed.mjs', 'features/delayed/apache-kafka.mjs'],
  },
  churn: {
    does: '120 minutes of steady traffic and short-lived topics, groups, queues and clients; memory and file descriptors level off; `-- --minutes N`',
    tier: 'nightly',
    programs: ['load/churn.mjs'],
    short: '--short',
  },
  failover: {
    does: 'clients resume and nothing is lost when a node is killed, stopped or silent',
    tier: 'nightly',
    programs: ['cluster/failover.mjs'],
    short: '--times 1',
  },
  'cluster-tools': {
    does: "Apache Kafka's replica management tools, against a cluster",
    tier: 'nightly',
    programs: ['cluster/admin-tools.mjs'],
  },
  'cluster-health': {
    does: "`samsa cluster` compared with Apache Kafka's tools, on unhealthy clusters",
    tier: 'nightly',
    programs: ['cluster/health.mjs'],
    short: '--only dead|offline|leader|single',
  },
  'many-brokers': {
    does: '12 brokers and 1,000 partitions with three replicas',
    tier: 'nightly',
    programs: ['cluster/many.mjs'],
    short: '--brokers 6 --partitions 200',
  },
  'one-machine': {
    does: '`samsa start --brokers 3`, whose nodes are killed',
    tier: 'nightly',
    programs: ['cluster/one-machine.mjs'],
  },
  'share-kafka-tests': {
    does: "Apache Kafka's own share group tests, unchanged",
    tier: 'nightly',
    programs: ['features/share-groups/kafka-tests.mjs'],
  },
  'share-directories': {
    does: 'Samsa resumes share groups from an Apache Kafka data directory, and vice versa',
    tier: 'nightly',
    programs: ['features/share-groups/directories.mjs'],
  },
  'share-mixed': {
    does: 'share groups with leaders and coordinators split between Samsa and Apache Kafka',
    tier: 'nightly',
    programs: ['features/share-groups/mixed.mjs'],
  },
  schemas: {
    does: "Confluent's clients for Java, Python and Node use the schema registry, and so does Flink; Avro compatibility results match Confluent's",
    tier: 'gate',
    programs: ['features/schemas/schemas.mjs'],
    short: 'ONLY=java,node',
  },
  flink: {
    does: "Flink's exactly-once sink, while its job and the broker are killed",
    tier: 'nightly',
    programs: ['features/transactions/flink.mjs'],
  },
  karapace: {
    does: 'the schema registry Karapace; set KARAPACE_PYTHON to a Python that has it installed',
    tier: 'nightly',
    programs: ['clients/karapace/karapace.mjs'],
    needs: 'KARAPACE_PYTHON',
  },
  'console-findings': {
    does: 'the console shows why a group is stuck, the connected clients, and a trace',
    tier: 'nightly',
    programs: ['features/console/findings.mjs'],
  },
  'findings-applications': {
    does: "the clients' own suites, Kafka's tools, Streams and Connect cause no warning that is not true; `-- SUITE …`",
    tier: 'nightly',
    programs: ['diagnostics/findings/applications.mjs'],
    short: 'kafkajs librdkafka java',
  },
  'findings-rolling': {
    does: 'correct clients cause no warning in 30 minutes of rolling restarts of themselves and the brokers; `-- --minutes N`',
    tier: 'nightly',
    programs: ['diagnostics/findings/rolling.mjs'],
    short: '--minutes 1',
  },
  'large-groups': {
    does: 'a group of 1,000 members settles; memory use of 10,000 groups',
    tier: 'nightly',
    programs: ['features/groups/scale.mjs'],
  },
  workloads: {
    does: 'large honest workloads work on Apache Kafka and on Samsa, with nothing refused, dropped or reordered; `-- samsa` runs one broker',
    tier: 'nightly',
    programs: ['comparison/workloads/workloads.mjs'],
    short: 'samsa',
  },
  fairness: {
    does: 'heavy requests from one client do not stall others; `-- WORD` chooses cases',
    tier: 'nightly',
    programs: ['load/fairness/fairness.mjs'],
    short: 'heartbeats descriptors ninety compaction members pipeline',
    isAlone: true,
  },
  'hostile-input': {
    does: 'oversized, numerous and expanding values in every API and HTTP route stall no other client; `-- WORD` chooses rows',
    tier: 'nightly',
    programs: ['load/hostile-input/hostile-input.mjs', 'load/hostile-input/registry.mjs'],
    short: 'JoinGroup DescribeGroups /produce aliases',
    isAlone: true,
  },
  partitions: {
    does: 'restarts, memory and file descriptors with 10,000 partitions',
    tier: 'nightly',
    programs: ['load/partitions.mjs', 'load/metadata-changes.mjs'],
  },
  'metadata-limits': {
    does: 'metadata changes with 100,000 partitions',
    tier: 'nightly',
    programs: ['../scripts/metadata-limits.mjs'],
  },
  windows: {
    does: 'the Windows executable and npm package under Wine, with real clients and a soak test; needs root; `-- --minutes N`',
    tier: 'nightly',
    programs: ['packaging/platforms/windows.mjs'],
    short: '--minutes 1',
    isAlone: true,
  },
  'windows-tests': {
    does: '`npm test` under Wine; needs root',
    tier: 'nightly',
    programs: ['packaging/platforms/windows-tests.mjs'],
    short: 'test/common/platform/ test/cli/signals',
    isAlone: true,
  },
  platforms: {
    does: 'a case-insensitive disk, 256 open files, arm64 and musl; needs root',
    tier: 'nightly',
    programs: ['packaging/platforms/platforms.mjs'],
  },
  site: {
    does: 'builds the website, and checks its links, search and accessibility in Chromium',
    tier: 'nightly',
    programs: ['packaging/site/site.mjs'],
  },
};

/** Splits a line of the form `NAME=value … argument …` into environment variables and arguments. */
export function parsed(line) {
  const words = line.split(' ').filter(Boolean);
  const isVariable = (word) => /^[A-Z_]+=/.test(word);
  return {
    environment: Object.fromEntries(words.filter(isVariable).map((word) => word.split(/=(.*)/s, 2))),
    args: words.filter((word) => !isVariable(word)),
  };
}
