/** Scenarios for ShareFetch and ShareAcknowledge (KIP-932), and for dead-letter queues (KIP-1191). */
import { batches, buildBatch, records } from 'samsa-kafka/protocol';
import type { RequestOf, ResponseOf } from '../../harness/raw/connection.ts';
import { until } from '../../harness/wait.ts';
import { type Acknowledgement, type GroupConfigs, prepareShareGroup, shareRequests } from './share-requests.ts';
import type { Ask, Target } from './target.ts';

const GAP = 0;
const ACCEPT = 1;
const RELEASE = 2;
const REJECT = 3;
const RENEW = 4;
const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAAZg';
/** A short wait, for fetches that are expected to return no records. */
const BRIEFLY = { maxWaitMs: 50 };
const STRICT = { shareAcquireMode: 1 };
const RENEWING = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 };

interface Member {
  fetch(what: string, fields?: RequestOf<'ShareFetch'>, acks?: Acknowledgement[]): Promise<ResponseOf<'ShareFetch'>>;
  acknowledge(what: string | null, acks: Acknowledgement[], fields?: RequestOf<'ShareAcknowledge'>): Promise<unknown>;
}

interface Scene extends Pick<Target, 'ask' | 'note'> {
  readonly a: Member;
  readonly b: Member;
  readonly name: string;
  readonly topicId: string;
  produce(size: number): Promise<unknown>;
  /** Compares the persisted state of the share partition. */
  stored(what: string): Promise<void>;
}

export async function shareFetch(broker: Target) {
  for (const version of [1, 2]) {
    await scene(broker, `acknowledged-${version}`, { sizes: [4, 4, 4, 4], version }, acknowledging);
  }
  await scene(broker, 'sessions', { sizes: [2] }, sessions);
  await scene(broker, 'malformed', { sizes: [5] }, malformed);
  await scene(broker, 'limited', { sizes: [4, 4, 4, 4, 4] }, limits);
  await scene(broker, 'renewed', { sizes: [3] }, renewals);
  await scene(broker, 'full', { sizes: [60, 60, 60], configs: { 'share.partition.max.record.locks': 100 } }, window);
  await scene(broker, 'failing', { sizes: [16], configs: { 'share.delivery.count.limit': 7 } }, failing);
  await scene(broker, 'shortened', { sizes: [3, 3, 3] }, shortened);
  await scene(broker, 'latest', { sizes: [3], configs: { 'share.auto.offset.reset': 'latest' } }, latest);
  for (const copies of [false, true]) {
    const configs = {
      'share.delivery.count.limit': 2,
      'errors.deadletterqueue.topic.name': `dlq.${copies}`,
      'errors.deadletterqueue.copy.record.enable': copies,
    };
    await scene(broker, `dead-${copies}`, { sizes: [4], configs }, (given) => deadLetters(given, `dlq.${copies}`));
  }
}

async function createTopic(ask: Ask, name: string, configs: { name: string; value: string }[] = []) {
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, configs }];
  return (await ask(null, 'CreateTopics', 7, { topics, timeoutMs: 10_000 })).topics[0]!.topicId;
}

/**
 * Creates a topic and a group, both called `name`, and produces one batch for each entry of `sizes`. Also creates two
 * group members, each with its own connection.
 */
async function scene(
  { address, ask, note, onOneConnection }: Target,
  name: string,
  { sizes, configs, version = 2 }: { sizes: number[]; configs?: GroupConfigs; version?: number },
  play: (scene: Scene) => Promise<void>,
) {
  const topicId = await createTopic(ask, name);
  const produce = (size: number) => {
    const messages = Array.from({ length: size }, (_, at) => ({
      timestamp: Date.now(),
      key: Buffer.from(`key ${at}`),
      value: Buffer.from(`value ${at}`),
      headers: [{ key: 'own', value: null }],
    }));
    const request = {
      acks: -1,
      timeoutMs: 5000,
      topicData: [{ name, partitionData: [{ index: 0, records: buildBatch(messages) }] }],
    };
    return until(`${name} to have a leader`, async () => {
      return (await ask(null, 'Produce', 9, request)).responses[0]!.partitionResponses[0]!.errorCode === 0;
    });
  };
  for (const size of sizes) await produce(size);
  await prepareShareGroup(address, name, topicId, configs);
  const named = (what: string | null) => (what === null ? null : `share fetch, ${name}: ${what}`);
  const member = (memberId: string, send: Ask): Member => {
    const requests = shareRequests(name, memberId, topicId);
    return {
      fetch: (what, fields, acks) => send(named(what), 'ShareFetch', version, requests.fetch(fields, acks)),
      acknowledge: (what, acks, fields) =>
        send(named(what), 'ShareAcknowledge', version, requests.acknowledge(acks, fields)),
    };
  };
  const topics = [{ topicId, partitions: [{ partition: 0, leaderEpoch: 0 }] }];
  const stored = async (what: string) => {
    await ask(named(`${what}, stored`), 'ReadShareGroupState', 0, { groupId: name, topics });
    await ask(named(`${what}, summary`), 'ReadShareGroupStateSummary', 1, { groupId: name, topics });
  };
  await onOneConnection((first) =>
    onOneConnection((second) =>
      play({ a: member('a', first), b: member('b', second), name, topicId, produce, stored, ask, note }),
    ),
  );
}

async function acknowledging({ a, b, stored }: Scene) {
  await a.fetch('two batches', { maxRecords: 5 });
  await b.fetch('the rest');
  await b.fetch('no records left', BRIEFLY);
  await a.acknowledge('one of each type', [[1, 4, ACCEPT, RELEASE, REJECT, GAP]]);
  await stored('one of each type');
  await a.acknowledge('again', [[1, 1, ACCEPT]]);
  await a.acknowledge('records of another member', [[7, 8, ACCEPT]]);
  await a.acknowledge('partly beyond the in-flight records', [[7, 16, ACCEPT]]);
  await a.acknowledge('beyond the in-flight records', [[20, 21, ACCEPT]]);
  await b.fetch('the released record');
  await a.fetch('with acknowledgements', BRIEFLY, [
    [0, 0, ACCEPT],
    [5, 7, ACCEPT],
  ]);
  await a.fetch('with a wrong acknowledgement', BRIEFLY, [[9, 9, ACCEPT]]);
  await a.acknowledge('before the start offset', [[0, 1, RELEASE]]);
  await b.acknowledge('all', [
    [2, 2, ACCEPT],
    [8, 15, ACCEPT],
  ]);
  await stored('all');
  await b.acknowledge('with no records in flight', [[16, 16, ACCEPT]]);
}

async function sessions({ a, b, topicId }: Scene) {
  await a.fetch('without a session', { shareSessionEpoch: 1 });
  await a.fetch('closes an unknown session', { shareSessionEpoch: -1 });
  await a.acknowledge('without a session', [], { shareSessionEpoch: 1 });
  await a.acknowledge('opens a session', [], { shareSessionEpoch: 0 });
  await a.fetch('opens with an acknowledgement', { shareSessionEpoch: 0 }, [[0, 0, ACCEPT]]);
  for (const memberId of [null, '', 'x'.repeat(37)]) {
    await a.fetch(`of member ${memberId}`, { shareSessionEpoch: 0, memberId });
  }
  await a.fetch('without a group', { shareSessionEpoch: 0, groupId: null });
  await a.fetch('of a group without state', { shareSessionEpoch: 0, groupId: 'stateless' });
  await a.fetch('opens');
  for (const shareSessionEpoch of [2, -2]) {
    await a.fetch(`of epoch ${shareSessionEpoch}`, { shareSessionEpoch });
    await a.acknowledge(`of epoch ${shareSessionEpoch}`, [], { shareSessionEpoch });
  }
  await a.acknowledge('no acknowledgements', []);
  const acknowledgementBatches = [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [ACCEPT] }];
  for (const [what, id, partitionIndex] of [
    ['topic', UNKNOWN_ID, 0],
    ['partition', topicId, 7],
  ] as const) {
    const topics = [{ topicId: id, partitions: [{ partitionIndex, acknowledgementBatches }] }];
    await a.acknowledge(`of an unknown ${what}`, [], { topics });
    await a.fetch(`of an unknown ${what}`, { ...BRIEFLY, topics });
    await a.fetch(`the unknown ${what} stays in the session`, BRIEFLY);
    await a.fetch(`the unknown ${what} is forgotten`, {
      ...BRIEFLY,
      forgottenTopicsData: [{ topicId: id, partitions: [partitionIndex] }],
    });
  }
  await b.fetch('opens without records', BRIEFLY);
  await a.fetch('closes', { shareSessionEpoch: -1 }, [[0, 0, ACCEPT]]);
  await a.fetch('after the close');
  await b.fetch('records released by the close');
  await b.acknowledge('closes', [[1, 1, ACCEPT]], { shareSessionEpoch: -1 });
  await b.acknowledge('after the close', []);
}

async function malformed({ a }: Scene) {
  await a.fetch('all');
  await a.acknowledge('inverted offset range', [[1, 0, ACCEPT]]);
  await a.acknowledge('without types', [[0, 1]]);
  await a.acknowledge('with too few types', [[0, 2, ACCEPT, ACCEPT]]);
  await a.acknowledge('of type 5', [[0, 0, 5]]);
  await a.acknowledge('of type -1', [[0, 0, -1]]);
  await a.acknowledge('negative offset', [[-5, 0, ACCEPT]]);
  await a.acknowledge('descending', [
    [2, 3, ACCEPT],
    [0, 1, ACCEPT],
  ]);
  await a.acknowledge('overlapping', [
    [0, 1, ACCEPT],
    [1, 2, ACCEPT],
  ]);
  await a.acknowledge('renews without isRenewAck', [[0, 0, RENEW]]);
  await a.acknowledge('accepts all after the invalid requests', [[0, 4, ACCEPT]]);
}

async function limits({ a, b }: Scene) {
  await a.fetch('strict limit of 3', { maxRecords: 3, ...STRICT });
  await a.fetch('maxRecords 0', { maxRecords: 0 });
  await a.fetch('maxBytes 0', { maxBytes: 0 });
  await b.fetch('strict limit of 3 again', { maxRecords: 3, ...STRICT });
  await a.fetch('maxBytes 1', { maxBytes: 1 });
  await a.fetch('batchSize 4', { batchSize: 4 });
  await a.acknowledge('releases', [
    [0, 2, RELEASE],
    [8, 15, RELEASE],
  ]);
  await b.fetch('strict limit of 5, released records', { maxRecords: 5, ...STRICT });
  await b.fetch('the other released records, after waiting for minBytes', { minBytes: 100_000, maxWaitMs: 200 });
}

async function renewals({ a }: Scene) {
  await a.fetch('all');
  await a.acknowledge('renews', [[0, 2, RENEW, ACCEPT, RENEW]], { isRenewAck: true });
  await a.fetch('renews', RENEWING, [[0, 0, RENEW]]);
  await a.fetch('renews an accepted record', RENEWING, [[1, 1, RENEW]]);
  await a.fetch('renews and fetches', { ...RENEWING, maxRecords: 1, shareSessionEpoch: 4 }, [[0, 0, RENEW]]);
}

async function window({ a, b }: Scene) {
  await a.fetch('up to the limit');
  await b.fetch('beyond the limit', BRIEFLY);
  await a.acknowledge('all but the first', [[1, 119, ACCEPT]]);
  await b.fetch('still beyond the limit', BRIEFLY);
  await a.acknowledge('releases the first', [[0, 0, RELEASE]]);
  await b.fetch('the released record');
  await b.acknowledge('the first', [[0, 0, ACCEPT]]);
  await b.fetch('the rest');
}

async function failing({ a, stored }: Scene) {
  for (let turn = 1; ; turn++) {
    const ranges = (await a.fetch(`delivery ${turn}`, { maxWaitMs: turn === 1 ? 5000 : 200 })).responses[0]
      ?.partitions[0]?.acquiredRecords;
    if (ranges === undefined) break;
    await a.acknowledge(
      null,
      ranges.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset, RELEASE]),
    );
  }
  await stored('at the end');
}

async function shortened({ a, b, name, ask }: Scene) {
  await a.fetch('six records', { maxRecords: 6 });
  await a.acknowledge('releases', [
    [0, 1, RELEASE],
    [4, 4, RELEASE],
  ]);
  await ask(null, 'DeleteRecords', 2, {
    topics: [{ name, partitions: [{ partitionIndex: 0, offset: 4 }] }],
    timeoutMs: 5000,
  });
  await b.fetch('after the deletion');
  await a.acknowledge('across the log start offset', [
    [2, 3, ACCEPT],
    [5, 5, ACCEPT],
  ]);
}

async function latest({ a, produce }: Scene) {
  await a.fetch('skips existing records', { maxWaitMs: 1000 });
  await produce(2);
  await a.fetch('new records');
}

async function deadLetters({ a, name, ask, note }: Scene, topic: string) {
  await createTopic(ask, topic, [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }]);
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }];
  const letters = (count: number) =>
    until(`${count} dead letters`, async () => {
      const { responses } = await ask(null, 'Fetch', 12, {
        sessionEpoch: -1,
        maxBytes: 1 << 20,
        topics: [{ topic, partitions }],
      });
      const { errorCode, records: bytes } = responses[0]!.partitions[0]!;
      const found = [...batches(bytes ?? Buffer.alloc(0))].flatMap((batch) => [...records(batch)]);
      return errorCode === 0 && found.length >= count && found;
    });
  await letters(0);
  await a.fetch('all');
  await a.acknowledge('rejects one', [[0, 3, ACCEPT, REJECT, GAP, RELEASE]]);
  await letters(1);
  await a.fetch('the released record');
  await a.acknowledge('releases it for the last time', [[3, 3, RELEASE]]);
  const text = (bytes: Buffer | null) => bytes?.toString() ?? null;
  const found = await letters(2);
  const isOfError = ({ key }: { key: string }) => key.startsWith('__dlq.errors.');
  note(
    `share fetch, ${name}: the dead-letter records`,
    found.map(({ key, value, headers }) => [
      text(key),
      text(value),
      headers.filter(isOfError).map((each) => [each.key, text(each.value)]),
    ]),
  );
  note(
    `share fetch, ${name}: other headers of the dead letters`,
    found.map(({ headers }) => headers.filter((each) => !isOfError(each)).map(({ key }) => key)),
  );
}
