/**
 * Sends the same raw requests to Samsa and Apache Kafka, and compares every error code, offset, flag and config in the
 * responses. IDs, ports, times and message wording are ignored. `npm run test:compat -- differential --full` starts
 * both brokers, each with a controller listener and an authorizer.
 *
 * - `PART` runs only one file's requests: admin, controller, security, quorum, records, transactions, consumerGroups,
 *   shareGroups or streamsGroups
 * - `PART SAMSA KAFKA` uses running brokers. Each address is HOST:PORT, then a comma and the controller address. If
 *   PART is '', both brokers must be empty
 */
import { isDeepStrictEqual } from 'node:util';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { freePort } from '../../harness/ports.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { knownDifferences } from './known-differences.mjs';
import { script } from './script.mjs';

const [part = '', ours, theirs] = process.argv.slice(2);
if (ours !== undefined && theirs === undefined) throw new Error('differential.mjs [PART [SAMSA KAFKA]]');

/** Response fields that are not compared, because their values are specific to each broker. */
const OWN = new Set([
  ...['topicId', 'clusterId', 'producerId', 'sessionId', 'host', 'port', 'throttleTimeMs'],
  ...[
    'memberId',
    'leader',
    'logAppendTimeMs',
    'clientHost',
    'documentation',
    'logDir',
    'totalBytes',
    'usableBytes',
    'finalizedFeaturesEpoch',
    ...['replicaDirectoryId', 'logEndOffset', 'lastFetchTimestamp', 'lastCaughtUpTimestamp', 'brokerEpoch'],
    ...['clientInstanceId', 'subscriptionId'],
    ...['transactionStartTimeMs', 'lastTimestamp', 'heartbeatIntervalMs'],
  ],
]);

/** The wording of these fields is broker-specific, so only whether they are set is compared. */
const MESSAGES = new Set(['errorMessage', 'message', 'batchIndexErrorMessage', 'acknowledgeErrorMessage']);
const SOMETHING = '…';

/** Array fields whose elements may appear in any order. */
const UNORDERED = new Set([
  'brokers',
  'configs',
  'groups',
  'members',
  'results',
  'partitions',
  'entries',
  'entity',
  'values',
  'credentialInfos',
  'configResources',
  'transactionStates',
  'activeProducers',
  'resultsByTopicV3AndBelow',
  'resultsByTransaction',
  'topicResults',
  'resultsByPartition',
  'partitionsByUserEndpoint',
]);

function comparable(value, name = '') {
  if (Buffer.isBuffer(value)) return value.length;
  if (Array.isArray(value)) {
    const entries = value.map((entry) => comparable(entry));
    // Sort the unordered arrays, because Apache Kafka returns their elements in hash order.
    return UNORDERED.has(name) ? entries.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1)) : entries;
  }
  if (MESSAGES.has(name) && typeof value === 'string' && value !== '') return SOMETHING;
  if (value === null || typeof value !== 'object') return typeof value === 'bigint' ? Number(value) : value;
  const kept = {};
  for (const [member, inner] of Object.entries(value)) {
    const isOwn = OWN.has(member) || (member === 'highWatermark' && 'currentVoters' in value);
    if (!isOwn) kept[member] = comparable(inner, member);
  }
  return kept;
}

/**
 * Returns Samsa's response without any error messages that Kafka's response lacks, because Samsa is allowed to give
 * more detail.
 */
function asSilentAs(theirs, ours) {
  if (ours === null || typeof ours !== 'object' || theirs === null || typeof theirs !== 'object') return ours;
  if (Array.isArray(ours)) return ours.map((entry, at) => asSilentAs(theirs[at], entry));
  const isFailure = (ours.errorCode || ours.acknowledgeErrorCode || 0) !== 0;
  return Object.fromEntries(
    Object.entries(ours).map(([name, value]) => {
      const saysMore = isFailure && MESSAGES.has(name) && value === SOMETHING && !theirs[name];
      return [name, saysMore ? theirs[name] : asSilentAs(theirs[name], value)];
    }),
  );
}

async function run(address) {
  const responses = [];
  const askBy =
    (connect) =>
    async (what, api, version, body, compared = (response) => response) => {
      const raw = await connect();
      // The absence of a response is also compared, because Apache Kafka does not respond to some malformed requests.
      const response = await raw.request(api, version, body).catch(({ message }) => message);
      if (connect.isKept !== true) raw.close();
      if (what !== null) responses.push([`${what} (${api} v${version})`, comparable(compared(response))]);
      return response;
    };
  const askAt = (where) => askBy(() => Raw.connect(where));
  const [clients, controllers] = address.split(',');
  const broker = {
    address: clients,
    ask: askAt(clients),
    /**
     * Runs `work` with all of its requests sent on a single connection, to test state that the broker keeps per
     * connection.
     */
    async onOneConnection(work) {
      const raw = await Raw.connect(clients);
      await work({ ask: askBy(Object.assign(() => raw, { isKept: true })) });
      raw.close();
    },
    /** Records a value computed by the script, so that it is compared between the brokers like a response. */
    note: (what, value) => responses.push([what, value]),
    askController: controllers === undefined ? undefined : askAt(controllers),
  };
  await script(broker, part);
  return responses;
}

/** Returns the addresses of both brokers, and a function that stops the brokers if this script started them. */
async function bothBrokers() {
  if (theirs !== undefined) return { samsa: ours, kafka: theirs, stop: async () => {} };
  const settings = [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms=200',
    // Set this explicitly, because Samsa's default depends on the number of registered brokers (ADR 0041), and the
    // script registers additional brokers.
    'default.replication.factor=1',
    // Makes both brokers compute a new assignment immediately, so that it appears in the next response.
    'group.consumer.assignment.interval.ms=0',
    'group.share.assignment.interval.ms=0',
    'group.streams.max.size=3',
    'group.consumer.max.size=3',
    // Set this only for the `consumerGroups` part, because Apache Kafka lists the setting among the group configs once
    // it is set.
    ...(part === 'consumerGroups' ? ['group.consumer.assignor.offload.enable=false'] : []),
  ];
  const kafka = await startKafka({ settings });
  const [port, controllerPort] = [await freePort(), await freePort()];
  const listeners = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`;
  const samsa = await startSamsa({
    home: { port, data: undefined },
    settings: [`listeners=${listeners}`, ...settings],
  });
  return {
    samsa: `${samsa.address},127.0.0.1:${controllerPort}`,
    kafka: `${kafka.address},${kafka.controllerAddress}`,
    stop: async () => {
      await kafka.stop();
      await samsa.stop();
    },
  };
}

const both = await bothBrokers();
let passed = 0;
let failed = 0;
try {
  const ourResponses = await run(both.samsa);
  const theirResponses = await run(both.kafka);
  for (const [i, [what, theirResponse]] of theirResponses.entries()) {
    const ourResponse = ourResponses[i]?.[1];
    if (isDeepStrictEqual(asSilentAs(theirResponse, ourResponse), theirResponse)) passed += 1;
    else if (knownDifferences.has(what)) console.log(`# differs, as known: ${what}: ${knownDifferences.get(what)}`);
    else {
      failed += 1;
      console.log(`not ok ${what}\n  samsa ${JSON.stringify(ourResponse)}\n  kafka ${JSON.stringify(theirResponse)}`);
    }
  }
} finally {
  await both.stop();
}
if (passed > 0) console.log(`ok ${passed} responses equal those of Apache Kafka`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
