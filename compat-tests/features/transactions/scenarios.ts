/**
 * Transactional producer scenarios, shared by all clients. Each client's program reads one command per line, and
 * responds with `ok …` or `error …`:
 *
 * - `init PRODUCER ID`: creates and initializes a producer with this transactional ID
 * - `begin|commit|abort PRODUCER`
 * - `send PRODUCER TOPIC PREFIX N`: sends PREFIX0, PREFIX1, … alternately to partitions 0 and 1, and waits for the
 *   acknowledgements
 * - `read TOPIC committed|uncommitted`: reads both partitions up to the markers `end0` and `end1`, and returns
 *   PARTITION:VALUE …
 * - `transform ID GROUP SOURCE SINK N commit|abort`: consumes up to N records, sends each value with `!` appended and
 *   the group's offsets in one transaction, and returns the record count. It commits as the library's own example does
 * - `process GROUP TOPIC`: consumes at least one record, and commits the position without a transaction
 */
import assert from 'node:assert/strict';
import type { Service } from '../../harness/service.ts';

/** Two processes of one client's program. */
export interface Processes {
  readonly one: Service;
  readonly other: Service;
}

/** Creates a topic with two partitions, and resolves with its name. */
type NewTopic = () => Promise<string>;

export const scenarios = {
  async 'commit: a reader that was there before sees all, in order'({ one, other, topic }) {
    const name = await topic();
    const seen = other.ask(`read ${name} committed`);
    await one.ask(`init p ${name}`);
    for (const prefix of ['a', 'b', 'c']) await transaction(one, name, prefix, 20);
    await end(one, name);
    assert.deepEqual(
      byPartition(await seen),
      inPartitions([...values('a', 20), ...values('b', 20), ...values('c', 20)]),
    );
  },

  async 'abort: only read_uncommitted consumers see the records'({ one, other, topic }) {
    const name = await topic();
    const seen = other.ask(`read ${name} committed`);
    await one.ask(`init p ${name}`);
    for (const [prefix, how] of [
      ['a', 'abort'],
      ['b', 'commit'],
      ['c', 'abort'],
      ['d', 'abort'],
      ['e', 'commit'],
    ] as const) {
      await transaction(one, name, prefix, 10, how);
    }
    await end(one, name);
    assert.deepEqual(byPartition(await seen), inPartitions([...values('b', 10), ...values('e', 10)]));
    const all = ['a', 'b', 'c', 'd', 'e'].flatMap((prefix) => values(prefix, 10));
    assert.deepEqual(byPartition(await one.ask(`read ${name} uncommitted`)), inPartitions(all));
  },

  async 'fencing: a zombie can neither commit nor write, and its transaction is aborted'({ one, other, topic }) {
    const name = await topic();
    await one.ask(`init zombie ${name}`);
    await one.ask('begin zombie');
    await one.ask(`send zombie ${name} zombie 10`);
    await other.ask(`init p ${name}`);
    await transaction(other, name, 'a', 10);
    await assert.rejects(one.ask('commit zombie'), /fenced|epoch|fences the current one/i);
    await assert.rejects(
      one.ask('begin zombie').then(() => one.ask(`send zombie ${name} late 10`)),
      'the zombie can write',
    );
    await transaction(other, name, 'b', 10);
    await end(other, name);
    const seen = byPartition(await other.ask(`read ${name} committed`));
    assert.deepEqual(seen, inPartitions([...values('a', 10), ...values('b', 10)]));
  },

  async 'consume, transform, produce: each record is copied once despite aborted transactions'({ one, other, topic }) {
    const source = await topic();
    const sink = await topic();
    await one.ask(`init p ${source}`);
    await transaction(one, source, 'aborted', 20, 'abort');
    await transaction(one, source, 'a', 40);
    const turns = [one, other];
    for (let done = 0, turn = 0; done < 40; turn++) {
      const how = turn % 3 === 1 ? 'abort' : 'commit';
      const taken = Number(await turns[turn % 2]!.ask(`transform ${sink} group-${sink} ${source} ${sink} 15 ${how}`));
      assert.ok(taken > 0 && taken <= 15, `${taken} records`);
      if (how === 'commit') done += taken;
    }
    await end(one, sink);
    const seen = byPartition(await other.ask(`read ${sink} committed`)).flat();
    assert.deepEqual(seen.sort(), values('a', 40, '!').sort());
  },
} satisfies Record<string, (context: Processes & { topic: NewTopic }) => Promise<void>>;

/** Checks that each client can read the records written by every client. */
export async function readByAll(clients: Map<string, Processes>, topic: NewTopic) {
  const name = await topic();
  for (const [client, { one }] of clients) {
    await one.ask(`init mixed ${name}-${client}`);
    await transaction(one, name, `${client}-aborted-`, 6, 'abort', 'mixed');
    await transaction(one, name, `${client}-`, 6, 'commit', 'mixed');
  }
  await end([...clients.values()][0]!.one, name);
  const wanted = inPartitions([...clients.keys()].flatMap((client) => values(`${client}-`, 6)));
  for (const [client, { one }] of clients) {
    assert.deepEqual(byPartition(await one.ask(`read ${name} committed`)), wanted, `what ${client} reads`);
  }
}

/** Checks that each client drops the aborted records of transactions that overlap in a partition. */
export async function readOverlapping(clients: Map<string, Processes>, topic: NewTopic) {
  const name = await topic();
  const writer = [...clients.values()].at(-1)!.one;
  const producers = ['p', 'q', 'r', 's'];
  for (const producer of producers) await writer.ask(`init ${producer} ${name}-${producer}`);

  // Each step is a producer that sends, commits (+) or aborts (-). Aborts nest, cross, and surround commits.
  const steps = 'p q q- p- p q q p p- q- p q r s s- r+ r q- s r- s+ q p- q+ p r p+ p s r- s- p-'.split(' ');
  const sent: { prefix: string; transaction: { isCommitted: boolean } }[] = [];
  const open = new Map<string, { isCommitted: boolean }>();
  for (const [producer, outcome] of steps.map((step) => [step[0]!, step[1]] as const)) {
    if (!open.has(producer)) await writer.ask(`begin ${producer}`);
    const transaction = open.get(producer) ?? { isCommitted: false };
    open.set(producer, transaction);
    if (outcome === undefined) {
      const prefix = `${producer}${sent.length}-`;
      sent.push({ prefix, transaction });
      await writer.ask(`send ${producer} ${name} ${prefix} 2`);
    } else {
      transaction.isCommitted = outcome === '+';
      await writer.ask(`${transaction.isCommitted ? 'commit' : 'abort'} ${producer}`);
      open.delete(producer);
    }
  }
  await end(writer, name);

  const committed = sent.filter(({ transaction }) => transaction.isCommitted);
  const wanted = inPartitions(committed.flatMap(({ prefix }) => values(prefix, 2)));
  for (const [client, { one }] of clients) {
    assert.deepEqual(byPartition(await one.ask(`read ${name} committed`)), wanted, `what ${client} reads`);
  }
}

async function transaction(
  client: Service,
  topic: string,
  prefix: string,
  count: number,
  how = 'commit',
  producer = 'p',
) {
  await client.ask(`begin ${producer}`);
  await client.ask(`send ${producer} ${topic} ${prefix} ${count}`);
  await client.ask(`${how} ${producer}`);
}

/** Writes the end markers at which readers stop. */
async function end(client: Service, topic: string) {
  await client.ask(`init end ${topic}-end`);
  await transaction(client, topic, 'end', 2, 'commit', 'end');
}

const values = (prefix: string, count: number, suffix = '') =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}${suffix}`);

/**
 * Splits the values into those for partition 0 and those for partition 1. This works only if every `send` command wrote
 * an even number of values.
 */
const inPartitions = (all: string[]) => [all.filter((_, i) => i % 2 === 0), all.filter((_, i) => i % 2 === 1)];

/** Parses the response to `read`, omitting the end markers. */
function byPartition(response: string) {
  const read = response.split(' ').map((word) => [Number(word[0]), word.slice(2)] as const);
  return [0, 1].map((partition) =>
    read.filter(([at, value]) => at === partition && !/^end\d$/.test(value)).map(([, value]) => value),
  );
}
