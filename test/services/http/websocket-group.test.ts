import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { offsetCommitRequest } from '../../../protocol/schema/08-offset-commit.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../../protocol/schema/09-offset-fetch.ts';
import { joinGroupRequest, joinGroupResponse } from '../../../protocol/schema/11-join-group.ts';
import { heartbeatRequest } from '../../../protocol/schema/12-heartbeat.ts';
import { findGroup } from '../../../src/client/groups/groups.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { PacedClock } from '../../../src/common/platform/paced-clock.ts';
import { ShortTimersClock } from '../../support/clocks.ts';
import { eventually } from '../../support/eventually.ts';
import {
  ENDLESS_SESSIONS,
  sharedHttp,
  startHttp as startOwnHttp,
  type TestHttp,
  type TestHttpOptions,
} from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

/** Short heartbeat intervals, so that members notice a rebalance quickly. */
const BRISK = {
  classic: {
    'group.coordinator.rebalance.protocols': 'classic',
    'group.min.session.timeout.ms': '1000',
    'group.max.session.timeout.ms': '3000',
  },
  consumer: {
    ...ENDLESS_SESSIONS,
    'group.consumer.min.heartbeat.interval.ms': '50',
    'group.consumer.heartbeat.interval.ms': '50',
  },
};
const PROTOCOLS = ['classic', 'consumer'] as const;

async function withMessages(
  partitions: number,
  count: number,
  { protocol = 'consumer', ...options }: TestHttpOptions & { readonly protocol?: keyof typeof BRISK } = {},
  start = startHttp,
): Promise<TestHttp> {
  // Use a paced clock, so that the short sessions do not expire if the test process stalls.
  const clock = new PacedClock(new SystemClock());
  const paced = protocol === 'classic' ? { clock, brokerClock: clock } : {};
  const started = await start(BRISK[protocol], { ...paced, ...options });
  await started.call('POST', '/topics', { name: 't', partitions });
  await write(started, partitions, 0, count);
  return started;
}

function write({ call }: TestHttp, partitions: number, from: number, count: number) {
  const records = Array.from({ length: count }, (_, i) => ({
    value: `${from + i}`,
    partition: (from + i) % partitions,
  }));
  return call('POST', '/produce', { topic: 't', records });
}

function member({ url }: TestHttp): Promise<Client> {
  return Client.open(`${url}/topics/t/consume/ws?group=readers&offset=earliest`);
}

/** Intercepts requests for the given API and passes them to `serve`, which may forward them to the broker. */
function atRequest(
  { apiKey }: { readonly apiKey?: number },
  serve: (send: () => Promise<unknown>, body: unknown) => Promise<unknown>,
) {
  return (client: LocalClient): void => {
    const request = client.request.bind(client) as (...given: unknown[]) => Promise<unknown>;
    const served = (...given: [api: { apiKey?: number }[], version: number, body: unknown]): Promise<unknown> => {
      const [[asked], , body] = given;
      const send = (): Promise<unknown> => request(...given);
      return asked!.apiKey === apiKey ? serve(send, body) : send();
    };
    client.request = served as unknown as LocalClient['request'];
  };
}

/** Returns the offsets that the group coordinator has stored for the group, keyed by partition. */
async function committed({ broker }: TestHttp): Promise<Map<number, number>> {
  const client = broker.localClient();
  const { groups } = await client.request([offsetFetchRequest, offsetFetchResponse], 8, {
    groups: [{ groupId: 'readers', topics: null }],
  });
  await client.close();
  return new Map(
    groups[0]!.topics.flatMap(({ partitions }) =>
      partitions.map(({ partitionIndex, committedOffset }) => [partitionIndex, committedOffset] as const),
    ),
  );
}

async function describeGroup({ broker }: TestHttp) {
  const client = broker.localClient();
  const group = await findGroup(client.cluster, 'readers');
  await client.close();
  return group;
}

const isMessage = ({ type }: { type: string }): boolean => type === 'message';

describe('a group consumer', { tags: 'long' }, () => {
  test.each(PROTOCOLS)(
    'using the %s protocol is assigned all partitions if it is the only member, and is sent its new position after a commit',
    async (protocol) => {
      const http = await withMessages(2, 4, { protocol });
      const client = await member(http);
      client.send({ type: 'permit', count: 100 });
      const [assigned, ...messages] = await client.next(5);
      expect(assigned).toEqual({ type: 'assigned', offset: '0:0,1:0', member: expect.any(String) });
      expect(messages.map(({ value }) => value).sort()).toEqual(['0', '1', '2', '3']);
      expect(await committed(http)).toEqual(new Map());
      client.send({ type: 'ack', id: '1:0' }, { type: 'ack', id: '1:1' }, { type: 'ack', id: '0:0' });
      await client.until(({ type, offset }) => type === 'position' && offset === '0:1,1:2');
      expect(await committed(http)).toEqual(
        new Map([
          [0, 1],
          [1, 2],
        ]),
      );
      expect(await describeGroup(http)).toMatchObject({
        type: protocol,
        state: 'Stable',
        members: [{ clientId: 'http', host: '/127.0.0.1' }],
      });
    },
  );

  test("that joins later resumes from the group's committed offsets", async () => {
    const http = await withMessages(1, 4);
    const first = await member(http);
    first.send({ type: 'permit', count: 100 });
    await first.next(5);
    first.send({ type: 'ack', id: '0:0' }, { type: 'ack', id: '0:1' });
    await first.until(({ type, offset }) => type === 'position' && offset === '0:2');
    first.socket.close();
    await once(first.socket, 'close');
    await eventually(async () => expect((await describeGroup(http)).state).toBe('Empty'));
    const second = await member(http);
    second.send({ type: 'permit', count: 100 });
    expect(await second.next(3)).toMatchObject([
      { type: 'assigned', offset: '0:2' },
      { type: 'message', id: '0:2', value: '2' },
      { type: 'message', id: '0:3', value: '3' },
    ]);
  });

  test('loses only the revoked partitions in a rebalance and keeps consuming the rest', async () => {
    const http = await withMessages(2, 4);
    const first = await member(http);
    first.send({ type: 'permit', count: 100 });
    const [{ member: name }] = await first.next(5);
    first.send({ type: 'ack', id: '0:0' }, { type: 'ack', id: '1:0' });
    await first.until(({ type, offset }) => type === 'position' && offset === '0:1,1:1');
    const second = await member(http);
    second.send({ type: 'permit', count: 100 });
    expect(await first.next(2)).toMatchObject([
      { type: 'revoked', offset: '1:1' },
      { type: 'assigned', offset: '0:1' },
    ]);
    expect(await second.next(3)).toMatchObject([
      { type: 'assigned', offset: '' },
      { type: 'assigned', offset: '1:1' },
      { type: 'message', id: '1:1' },
    ]);
    // The token that the first member received before the rebalance is still valid for the partition that the member
    // kept.
    const commit = async (offset: string) => {
      const consumed = [{ group: 'readers', topic: 't', offset, member: name }];
      return (await http.call('POST', '/transaction', { records: [], consumed })).body.error;
    };
    expect([await commit('0:1'), await commit('1:2')]).toEqual([undefined, 'ILLEGAL_GENERATION']);
    first.send({ type: 'ack', id: '1:1' }, { type: 'ack', id: '0:1' });
    await first.until(({ type, offset }) => type === 'position' && offset === '0:2');
    expect([...(await committed(http))].sort()).toEqual([
      [0, 2],
      [1, 1],
    ]);
    second.socket.terminate();
    expect((await first.until(isMessage)).filter(({ type }) => type !== 'position')).toMatchObject([
      { type: 'assigned', offset: '0:2,1:1' },
      { type: 'message', id: '1:1' },
    ]);
  });

  test('using the classic protocol shares partitions with another member, is notified of rebalances, and does not have acknowledged messages redelivered', async () => {
    const http = await withMessages(4, 40, { protocol: 'classic' });
    const first = await member(http);
    first.send({ type: 'permit', count: 1000 });
    const before = (await first.next(41)).filter(isMessage);
    first.send(...before.map(({ id }) => ({ type: 'ack', id })));
    const second = await member(http);
    second.send({ type: 'permit', count: 1000 });
    const told = await first.until(({ type }) => type === 'assigned');
    expect(told.find(({ type }) => type === 'revoked')).toEqual({ type: 'revoked', offset: '0:10,1:10,2:10,3:10' });
    // Which member gets which half of the partitions depends on the member IDs.
    const halves = [told.at(-1).offset, (await second.next())[0].offset];
    expect([...halves].sort()).toEqual(['0:10,1:10', '2:10,3:10']);
    await write(http, 4, 40, 40);
    const [ofFirst, ofSecond] = await Promise.all([first.next(20), second.next(20)]);
    const lowestOf = (messages: { partition: number }[]): number =>
      Math.min(...messages.map(({ partition }) => partition));
    expect([lowestOf(ofFirst), lowestOf(ofSecond)]).toEqual(halves.map((half) => Number(half.split(':')[0])));
    const values = [...before, ...ofFirst, ...ofSecond].map(({ value }) => Number(value)).sort((a, b) => a - b);
    expect(values).toEqual(Array.from({ length: 80 }, (_, i) => i));
    // When one member disconnects, the other takes over.
    second.socket.terminate();
    const after = await first.until(({ type }) => type === 'assigned');
    expect(after.at(-1).offset.split(',')).toHaveLength(4);
  });

  test('is notified that partitions were revoked only after the offsets of its acknowledged messages have been committed', async () => {
    let go = (): void => {};
    const gate = new Promise<void>((resolve) => (go = resolve));
    const onClient = (client: LocalClient): void => {
      atRequest(offsetCommitRequest, async (send) => gate.then(send))(client);
      atRequest(heartbeatRequest, async (send) => {
        const response = (await send()) as { errorCode: number };
        // Hold the commits for 300 ms after the rebalance starts, to catch a revocation frame that is sent too early.
        if (response.errorCode === ErrorCode.REBALANCE_IN_PROGRESS) setTimeout(go, 300);
        return response;
      })(client);
    };
    const http = await withMessages(1, 2, { onClient, protocol: 'classic' });
    const first = await member(http);
    first.send({ type: 'permit', count: 10 });
    await first.next(3);
    const second = await member(http);
    first.send({ type: 'ack', id: '0:0' }, { type: 'ack', id: '0:1' });
    const told = await first.until(({ type }) => type === 'revoked');
    expect(told.at(-1)).toEqual({ type: 'revoked', offset: '0:2' });
    expect(await committed(http)).toEqual(new Map([[0, 2]]));
    expect(second.socket.readyState).toBe(second.socket.OPEN);
  });

  test('stays in the group while its coordinator is unavailable, and commits later', async () => {
    let refusals = 3;
    const onClient = atRequest(offsetCommitRequest, async (send, body) => {
      if (refusals-- <= 0) return send();
      const { topics } = body as { topics: { name: string; partitions: { partitionIndex: number }[] }[] };
      const errorCode = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
      return {
        throttleTimeMs: 0,
        topics: topics.map(({ name, partitions }) => ({
          name,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
        })),
      };
    });
    const http = await withMessages(1, 1, { onClient });
    const client = await member(http);
    client.send({ type: 'permit', count: 1 });
    await client.next(2);
    client.send({ type: 'ack', id: '0:0' });
    expect((await client.next())[0]).toEqual({ type: 'position', offset: '0:1' });
    expect(await committed(http)).toEqual(new Map([[0, 1]]));
  });

  test('that is the group leader assigns no partitions to a member with an invalid subscription', async () => {
    const http = await withMessages(2, 0, { protocol: 'classic' });
    const client = await member(http);
    expect((await client.next())[0]).toEqual({ type: 'assigned', offset: '0:0,1:0', member: expect.any(String) });
    const raw = await http.connect();
    const join = {
      groupId: 'readers',
      sessionTimeoutMs: 3000,
      rebalanceTimeoutMs: 3000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.from('no subscription') }],
    };
    const required = await raw.request([joinGroupRequest, joinGroupResponse], 5, { ...join, memberId: '' });
    void raw.request([joinGroupRequest, joinGroupResponse], 5, { ...join, memberId: required.memberId });
    const told = await client.next(2);
    expect(told.map(({ type, offset }) => [type, offset])).toEqual([
      ['revoked', '0:0,1:0'],
      ['assigned', '0:0,1:0'],
    ]);
  });

  test('stays connected if it acknowledges messages from a revoked partition', async () => {
    const http = await withMessages(1, 1);
    const client = await member(http);
    client.send({ type: 'ack', id: '0:77' }, { type: 'permit', count: 1 });
    expect((await client.next(2))[1]).toMatchObject({ type: 'message', id: '0:0' });
  });

  test('leaves the group when the HTTP server stops, so that the other members do not have to wait for it', async () => {
    const http = await withMessages(1, 1, {}, startOwnHttp);
    const client = await member(http);
    await client.next();
    await http.http.stop();
    expect((await describeGroup(http)).members).toEqual([]);
  });

  test('leaves its group immediately if its topic has been deleted', async () => {
    // With this clock, the shutdown cannot complete merely because the grace period expires or the retries are
    // exhausted.
    const http = await withMessages(1, 1, { clock: new ShortTimersClock(100) }, startOwnHttp);
    const client = await member(http);
    await client.next();
    expect((await http.call('DELETE', '/topics/t')).status).toBe(204);
    await http.http.stop();
    expect((await describeGroup(http)).members).toEqual([]);
  });

  test.each([
    ['partition=0', 'partition'],
    ['ack=false', 'ack=false'],
    ['offset=0:3', 'offset'],
  ])('cannot use the parameter %s', async (parameter, named) => {
    const http = await withMessages(1, 0);
    const client = new Client(`${http.url}/topics/t/consume/ws?group=readers&${parameter}`);
    const [told] = await client.next();
    expect(told.problem).toMatchObject({ error: 'INVALID_REQUEST' });
    expect(told.problem.detail).toMatch(new RegExp(`^${named} cannot be used with group`));
  });

  test('must be authorized to access the group', async () => {
    const acls = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
    const started = await startHttp({
      ...acls,
      'allow.everyone.if.no.acl.found': 'false',
      'super.users': 'User:admin',
    });
    const client = new Client(`${started.url}/topics/t/consume/ws?group=readers`);
    onTestFinished(() => client.socket.terminate());
    expect((await client.next())[0].problem.error).toMatch(/AUTHORIZATION_FAILED/);
  });
});
