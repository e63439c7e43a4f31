/** For a generated history, every interface delivers the same records, each once. Uses only public interfaces. */
import * as fc from 'fast-check';
import { afterAll, expect, test, vi } from 'vitest';
import { MessageList } from '../../../console/topic/message-list.ts';
import { startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { EventReader } from '../../services/http/event-reader.ts';
import { Client } from '../../services/http/websocket-client.ts';
import { eventually } from '../../support/eventually.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const MAX_RECORD_BYTES = 20_000;
const broker = await startBroker({
  configs: {
    'http.listeners': 'http://127.0.0.1:0',
    'http.stream.heartbeat.ms': 100,
    'http.consume.max.record.bytes': MAX_RECORD_BYTES,
  },
});
const url = broker.httpUrl!;
afterAll(() => broker.close());

// The console requests paths that are relative to its page.
const { fetch } = globalThis;
vi.stubGlobal('fetch', (path: string, init: RequestInit) => fetch(`${url}/${path}`, init));
afterAll(() => void vi.unstubAllGlobals());

interface Shown {
  readonly partition: number;
  readonly value: unknown;
}

interface Page {
  readonly messages?: Shown[];
  readonly next: object;
  readonly more: boolean;
}

/** Identifies a record by its partition and the serial number at the start of its value. */
const nameOf = ({ partition, value }: Shown): string => `${partition}/${String(value).trimEnd()}`;
const partitionOf = (name: string): number => Number.parseInt(name, 10);
/** A stable sort, which keeps the order within each partition. */
const byPartition = (names: readonly string[]) => names.toSorted((a, b) => partitionOf(a) - partitionOf(b));

const someRecords = (largeWeight: number) =>
  fc.array(
    fc.record({
      partition: fc.nat(3),
      second: fc.nat(50),
      bytes: fc.oneof(
        { weight: 8, arbitrary: fc.constantFrom(0, 0, 9000) },
        { weight: largeWeight, arbitrary: fc.constant(2 * MAX_RECORD_BYTES) },
      ),
    }),
    { minLength: 1, maxLength: 12 },
  );
const someSteps = (largeWeight = 0) =>
  fc.array(
    fc.record({
      kind: fc.constantFrom('none', 'gzip', 'commit', 'abort', 'grow'),
      records: someRecords(largeWeight),
    }),
    { minLength: 1, maxLength: 6 },
  );
type ValueOf<A> = A extends fc.Arbitrary<infer T> ? T : never;
type Records = ValueOf<ReturnType<typeof someRecords>>;
type Steps = ValueOf<ReturnType<typeof someSteps>>;

let serial = 0;

/** A topic, and a model of its committed records. */
class History {
  readonly topic: string;
  readonly #committed: { name: string; timestamp: number; isLarge: boolean }[] = [];
  #partitions = 2;

  private constructor(topic: string) {
    this.topic = topic;
  }

  static async of(steps: Steps, topic = `t${serial++}`): Promise<History> {
    const history = new History(topic);
    await broker.createTopic(topic, { numPartitions: 2, configs: { 'retention.ms': -1 } });
    await history.run(steps);
    return history;
  }

  /** Ends with a record in each partition, so that a reader that has them all can have no more to come. */
  async run(steps: Steps): Promise<void> {
    for (const { kind, records } of steps) {
      if (kind === 'grow') await samsa(`topic alter ${this.topic} --partitions ${++this.#partitions}`);
      if (kind === 'commit' || kind === 'abort') await this.transact(records, kind);
      else await broker.produce(this.topic, this.#messages(records), { compression: kind === 'gzip' ? kind : 'none' });
    }
    const last = Array.from({ length: this.#partitions }, (_, partition) => ({ partition, second: 0, bytes: 0 }));
    await broker.produce(this.topic, this.#messages(last));
    await broker.waitForRecords(this.topic, this.#committed.length, POLL_TIMEOUT_MS);
  }

  async transact(records: Records, end: 'commit' | 'abort', whileOpen = async () => {}): Promise<void> {
    const abort = new Error('abort');
    const ended = broker.transaction(async (tx) => {
      await tx.send(this.topic, this.#messages(records, end === 'commit'));
      await whileOpen();
      if (end === 'abort') throw abort;
    });
    await (end === 'abort' ? expect(ended).rejects.toBe(abort) : ended);
  }

  #messages(records: Records, isCommitted = true) {
    return records.map(({ partition, second, bytes }) => {
      // No two timestamps are equal, so there is only one order by time.
      const timestamp = second * 1_000_000 + serial;
      const message = { partition: partition % this.#partitions, timestamp, value: `v${serial++}`.padEnd(bytes) };
      if (isCommitted) this.#committed.push({ name: nameOf(message), timestamp, isLarge: bytes > MAX_RECORD_BYTES });
      return message;
    });
  }

  get all(): string[] {
    return byPartition(this.#committed.map(({ name }) => name));
  }

  /** The records that HTTP can return, merged by timestamp without reordering a partition. */
  inOrder(order: 'oldest' | 'newest'): string[] {
    const sign = order === 'oldest' ? 1 : -1;
    const left = this.#committed.filter(({ isLarge }) => !isLarge);
    if (order === 'newest') left.reverse();
    const merged: string[] = [];
    while (left.length > 0) {
      const heads = [...Map.groupBy(left, ({ name }) => partitionOf(name)).values()].map(([head]) => head!);
      const next = heads.reduce((a, b) => (sign * (b.timestamp - a.timestamp) < 0 ? b : a));
      merged.push(next.name);
      left.splice(left.indexOf(next), 1);
    }
    return merged;
  }
}

const samsa = (line: string, options?: Parameters<typeof cli>[2]) => cli(broker.port, line.split(' '), options);
const consumeLine = (topic: string): string => `consume ${topic} -f %p/%s\\n`;
const linesOf = (text: string): string[] =>
  text
    .split('\n')
    .slice(0, -1)
    .map((line) => line.trimEnd());

/** Yields the records of an interface. It takes its start position before its first `yield`, and ends on an error. */
type Follower = AsyncGenerator<string[]>;

async function* pages(topic: string, query: string, { isEndless = false } = {}): Follower {
  const parameters = new URLSearchParams(`topic=${topic}&${query}`);
  for (;;) {
    const { messages, next, more } = (await (await fetch(`${url}/consume?${parameters}`)).json()) as Page;
    if (messages === undefined) return;
    yield messages.map(nameOf);
    if (!more && !isEndless) return;
    for (const [name, value] of Object.entries(next)) parameters.set(name, String(value));
  }
}

/** Reconnects after every `count` events, and at the first `yield`. */
async function* events(topic: string, count: number, query = ''): Follower {
  let id: string | undefined;
  for (let left = 1; ; left = count) {
    const source = await EventReader.open(`${url}/topics/${topic}/stream?offset=earliest${query}`, id);
    const names: string[] = [];
    try {
      for (; left > 0; left--) {
        const event = await source.next();
        if (event === undefined || event.event === 'error') return;
        id = event.id ?? id;
        if (event.event === undefined) names.push(nameOf(JSON.parse(event.data!)));
        if (left > 1) yield names.splice(0);
      }
    } finally {
      source.close();
    }
    yield names;
  }
}

async function* frames(topic: string): Follower {
  const client = await Client.consume(`${url}/topics/${topic}/consume/ws?offset=earliest`);
  for (;;) {
    client.send({ type: 'permit', count: 1 });
    const [frame] = await client.next();
    if (frame.type === 'problem') return;
    yield [nameOf(frame)];
  }
}

async function* embedded(topic: string): Follower {
  try {
    for await (const message of broker.stream(topic)) yield [nameOf(message)];
  } catch (failure) {
    expect(failure).toMatchObject({ error: 'OFFSET_OUT_OF_RANGE' });
  }
}

const followersOf = (topic: string, max: number, reconnectAfter: number): Record<string, Follower> => ({
  pages: pages(topic, `max=${max}&wait=100`, { isEndless: true }),
  'pages by time': pages(topic, `max=${max}&wait=100&order=oldest`, { isEndless: true }),
  events: events(topic, reconnectAfter),
  WebSocket: frames(topic),
  'stream()': embedded(topic),
});

/** Adds the next records to `names` until it has `last`, or the follower ends. */
async function take(follower: Follower, last: readonly string[] = ['none'], names: string[] = []): Promise<string[]> {
  while (!last.every((name) => names.includes(name))) {
    const { done, value } = await follower.next();
    if (done) return names;
    names.push(...value);
  }
  void follower.return(undefined);
  return names;
}

const lastOf = (names: readonly string[]) => [...new Map(names.map((name) => [partitionOf(name), name])).values()];

function listOf(topic: string, order: 'oldest' | 'newest', search = ''): MessageList {
  return new MessageList(topic, {
    order,
    search,
    partition: undefined,
    offset: undefined,
    since: undefined,
    until: undefined,
  });
}

async function listed(list: MessageList): Promise<string[]> {
  await list.open();
  while (list.state().more && list.state().failure === undefined) await list.more();
  return list.state().messages.map(nameOf);
}

/** A failure may mean waiting for a record until the timeout, which shrinking would repeat. */
const check = <T>(property: fc.Property<T>, numRuns: number) => fc.assert(property, { numRuns, endOnFailure: true });
const pageSize = fc.integer({ min: 1, max: 20 });

test('every interface reads the same records from a topic, and merges its partitions by time on request', () =>
  check(
    fc.property(someSteps(), pageSize, async (steps, max) => {
      const history = await History.of(steps);
      const { topic, all } = history;

      const read: Record<string, string[]> = {
        CLI: linesOf((await samsa(`${consumeLine(topic)} -e`)).stdout),
        'records()': (await broker.records(topic)).map(nameOf),
        'consume()': [],
      };
      for (const partition of lastOf(all).map(partitionOf)) {
        read['consume()']!.push(...(await broker.consume(topic, { partition })).map(nameOf));
      }
      for (const [name, follower] of Object.entries(followersOf(topic, max, max))) {
        read[name] = await take(follower, lastOf(all));
      }
      for (const [name, names] of Object.entries(read)) expect(byPartition(names), name).toEqual(all);

      for (const order of ['newest', 'oldest'] as const) {
        expect(await take(pages(topic, `max=${max}&order=${order}`)), order).toEqual(history.inOrder(order));
        expect(await listed(listOf(topic, order)), `console, ${order}`).toEqual(history.inOrder(order));
      }
    }),
    12,
  ));

test('a record that is too large for HTTP hides no other record, and is reported', () =>
  check(
    fc.property(someSteps(2), pageSize, async (steps, max) => {
      const history = await History.of(steps);
      const { topic, all } = history;
      const small = byPartition(history.inOrder('oldest'));
      expect(byPartition(linesOf((await samsa(`${consumeLine(topic)} -e`)).stdout))).toEqual(all);

      const large = (await broker.records(topic)).filter((each) => !small.includes(nameOf(each)));
      for (const order of ['newest', 'oldest'] as const) {
        for (const search of ['', 'v']) {
          const list = listOf(topic, order, search);
          expect(await listed(list), `console, ${order}, search ${search}`).toEqual(history.inOrder(order));
          const reported = list.state().oversized.map(({ partition, offset }) => `${partition}:${offset}`);
          expect(reported).toEqual(expect.arrayContaining(large.map((each) => `${each.partition}:${each.offset}`)));
        }
      }
      expect(byPartition(await take(pages(topic, `max=${max}&oversized=skip`)))).toEqual(small);
      expect(byPartition(await take(events(topic, max, '&oversized=skip'), lastOf(small)))).toEqual(small);
    }),
    8,
  ));

test('every interface that follows a topic gets the records of open transactions and of added partitions', () =>
  check(
    fc.property(someSteps(), someRecords(0), someSteps(), pageSize, async (before, open, after, max) => {
      const history = await History.of(before);
      const { topic } = history;
      const followers = Object.entries(followersOf(topic, max, Number.POSITIVE_INFINITY));
      const read: Record<string, string[]> = {};
      const stop = new AbortController();
      const live = listOf(topic, 'newest', 'v');
      let printing: Promise<unknown> | undefined;

      try {
        await history.transact(open, 'commit', async () => {
          for (const [name, follower] of followers) read[name] = (await follower.next()).value;
          const onOutput = (text: string): void => void Object.assign(read, { CLI: linesOf(text) });
          printing = samsa(consumeLine(topic), { signal: stop.signal, onOutput });
          await eventually(() => expect(read).toHaveProperty('CLI'));
          await live.follow();
          while (live.state().more) await live.more();
        });
        // The console's page, not its list, notices added partitions.
        await history.run(after.filter(({ kind }) => kind !== 'grow'));
        const shown = () => byPartition(live.state().messages.map(nameOf).reverse());
        await eventually(() => expect(shown()).toEqual(expect.arrayContaining(lastOf(history.all))));
        expect.soft(shown(), 'console, Live').toEqual(history.all);
        live.close();

        await history.run(after);
        const { all } = history;
        for (const [name, follower] of followers) void take(follower, lastOf(all), read[name]);
        const wrong = () => Object.keys(read).filter((name) => byPartition(read[name]!).join() !== all.join());
        await eventually(() => expect(wrong()).toEqual([]));
      } finally {
        live.close();
        stop.abort();
        await printing;
      }
    }),
    4,
  ));

test('an interface that continues in a re-created topic fails or starts over, and skips nothing silently', () =>
  check(
    fc.property(someSteps(), someSteps(), async (before, after) => {
      const old = await History.of(before);
      const { topic } = old;
      const followers = Object.entries(followersOf(topic, 1, 1));
      for (const [, follower] of followers) await follower.next();

      const stop = new AbortController();
      const recreated = Promise.withResolvers<void>();
      let printed: string[] = [];
      const onOutput = (text: string): void => {
        printed = linesOf(text);
      };
      const printing = samsa(consumeLine(topic), { signal: stop.signal, onOutput, drain: () => recreated.promise });

      try {
        await eventually(() => expect(printed).not.toEqual([]));
        await broker.deleteTopic(topic);
        // The new topic is longer, so that no offset of the old one is out of range.
        const { all } = await History.of([...before, ...after], topic);
        recreated.resolve();

        const isNew = (name: string): boolean => all.includes(name);
        for (const [name, follower] of followers) {
          const names = byPartition((await take(follower, lastOf(all))).filter(isNew));
          if (names.length > 0) expect.soft(names, name).toEqual(all);
        }
        await eventually(() => expect(byPartition(printed.filter(isNew)), 'CLI').toEqual(all));
      } finally {
        recreated.resolve();
        stop.abort();
        await printing;
      }
    }),
    4,
  ));

test.each([
  ['classic', 'reads on', 9],
  ['consumer', 'reads on', 9],
  ['consumer', 'stops', 3],
])('a %s group skips nothing in a re-created topic when its member %s', async (protocol, _, count) => {
  const topic = `t${serial++}`;
  const fill = async (values: readonly string[]): Promise<void> => {
    await broker.createTopic(topic, { numPartitions: 1 });
    await broker.produce(
      topic,
      values.map((value) => ({ value })),
    );
  };
  await fill(['a', 'b', 'c']);

  const line = `consume ${topic} -G ${topic} -X group.protocol=${protocol}`;
  const printed = Promise.withResolvers<void>();
  const recreated = Promise.withResolvers<void>();
  const first = samsa(`${line} -c ${count}`, { onOutput: () => printed.resolve(), drain: () => recreated.promise });
  await printed.promise;
  await broker.deleteTopic(topic);
  await fill(['1', '2', '3', '4', '5', '6']);
  recreated.resolve();

  const { code, stdout } = await first;
  expect(code).toBe(0);
  expect(linesOf(stdout + (await samsa(`${line} -e`)).stdout).join('')).toBe('abc123456');
});
