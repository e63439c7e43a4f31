/** The client configs that a test broker hands out, and the hint for clients that lack them. */
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { OFFSET_COMMIT } from '../../protocol/schema/08-offset-commit.ts';
import { HEARTBEAT } from '../../protocol/schema/12-heartbeat.ts';
import { API_VERSIONS } from '../../protocol/schema/18-api-versions.ts';
import { CLIENT_ROLES, clientConfig } from '../../src/embedded/client-configs.ts';
import { launchBroker } from '../../src/embedded/launch-broker.ts';
import { startBroker } from '../../src/index.ts';
import { StoppedClock } from '../support/clocks.ts';
import { RawClient } from '../support/raw-client.ts';
import { NEVER_MS } from '../support/timeouts.ts';

const ADDRESS = 'kafka:9092';
const timersOf = (library: string, role: string) =>
  Object.entries(clientConfig(ADDRESS, library, role, {})).filter(([, value]) => value !== ADDRESS);

describe('client configs', () => {
  test('have only the address and timers', () => {
    const names = CLIENT_ROLES.flatMap(([library, role]) => timersOf(library, role).map(([name]) => name));
    expect(names.filter((name) => !/(\.ms|_ms|Ms|Interval)$/.test(name))).toEqual([]);
  });

  test('are listed in the reference', () => {
    const page = readFileSync(new URL('../../docs/reference/client-configs.md', import.meta.url), 'utf8');
    const rows = [...page.matchAll(/^\| (`.*`) \| `(\w+)` \| (.*) \|$/gm)].flatMap(([, libraries, role, timers]) =>
      libraries!.split(', ').map((library) => `${library} ${role} ${timers}`.replaceAll('`', '')),
    );
    const defined = CLIENT_ROLES.map(([library, role]) => {
      const timers = timersOf(library, role).map((timer) => timer.join('='));
      return `${library} ${role} ${timers.join(', ') || 'none'}`;
    });
    expect(rows.sort()).toEqual(defined.sort());
  });

  test("have the broker's address, and yield to the caller's own settings", async () => {
    await using broker = await startBroker();
    expect(broker.consumerConfig('librdkafka', { 'heartbeat.interval.ms': 700 })).toMatchObject({
      'bootstrap.servers': broker.bootstrapServers,
      'heartbeat.interval.ms': 700,
      'auto.commit.interval.ms': 100,
    });
    expect(broker.producerConfig('kafkajs')).toEqual({});
  });

  test.each([
    ['classic', true],
    ['CLASSIC', true],
    ['consumer', false],
    ['streams', false],
  ])('with the protocol %s, have a heartbeat interval: %s', (protocol, hasInterval) => {
    const config = clientConfig(ADDRESS, 'java', 'streams', { 'group.protocol': protocol });
    expect('heartbeat.interval.ms' in config).toBe(hasInterval);
  });

  test('name the known libraries for an unknown one', () => {
    expect(() => clientConfig(ADDRESS, 'rdkafka', 'consumer', {})).toThrow(/library must be one of .*librdkafka/);
  });
});

describe('the hint', () => {
  const groupId = 'billing';

  async function start(clientSoftwareName: string) {
    const clock = new StoppedClock();
    const hints: string[] = [];
    const keep = (text: unknown): void => void (String(text).includes('a test waited') && hints.push(String(text)));
    const logger = { log() {}, info() {}, debug() {}, error() {}, warn: keep };
    const broker = await launchBroker({ topics: { orders: 1 }, consumerClock: clock, logger });
    const client = await RawClient.connect(broker.port);
    onTestFinished(async () => {
      await client.close();
      await broker.close();
    });
    await client.request(API_VERSIONS, 3, { clientSoftwareName, clientSoftwareVersion: '1' });
    await broker.produce('orders', { value: 'tea' });
    await broker.committedOffsets(groupId);

    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
    const commit = () => client.request(OFFSET_COMMIT, 8, { groupId, generationIdOrMemberEpoch: -1, topics });
    // The group does not know this member, as after a reset.
    const heartbeat = () => client.request(HEARTBEAT, 4, { groupId, generationId: 1, memberId: 'a-member' });

    /** Sends a request once a wait has idled for some time. */
    async function afterIdling(idleMs: number, send: () => Promise<unknown>): Promise<void> {
      let isSent = false;
      const waiting = broker.waitFor(() => isSent, NEVER_MS);
      await clock.advance(idleMs);
      await send();
      isSent = true;
      await waiting;
    }
    return { broker, clock, hints, commit, heartbeat, afterIdling };
  }

  test.each([
    ['apache-kafka-java', 'set heartbeat.interval.ms=25'],
    ['aiokafka', 'set heartbeat_interval_ms=25'],
    ['kgo', 'lower its heartbeat interval'],
  ])('names the heartbeat interval of %s, once', async (software, advice) => {
    const { hints, heartbeat, afterIdling } = await start(software);
    await afterIdling(3000, heartbeat);
    await afterIdling(3000, heartbeat);
    expect(hints).toEqual([expect.stringMatching(`waited 3.0 s for the next heartbeat .* billing.* ${advice}`)]);
  });

  test('does not blame a commit for a wait for something else', async () => {
    const { hints, commit, afterIdling } = await start('librdkafka');
    await afterIdling(5000, commit);
    expect(hints).toEqual([]);
  });

  test('names the commit interval in a wait for the group', async () => {
    const { broker, clock, hints, commit } = await start('librdkafka');
    const waiting = broker.waitForConsumerGroup(groupId, NEVER_MS);
    await clock.advance(5000);
    await commit();
    await waiting;
    expect(hints).toEqual([expect.stringContaining('set auto.commit.interval.ms=100')]);
  });

  test('is not given if nobody waits, or if the heartbeats are frequent', async () => {
    const { clock, hints, heartbeat, afterIdling } = await start('librdkafka');
    await clock.advance(3000);
    await heartbeat();
    await afterIdling(900, async () => {
      await heartbeat();
      await clock.advance(900);
      await heartbeat();
    });
    expect(hints).toEqual([]);
  });
});
