import { describe, expect, test } from 'vitest';
import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../protocol/acls.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { watchedClient } from '../../support/watched-client.ts';
import { ALICE, allowAlice, ask, BOB, sharedSasl, WITH_ACLS } from './logins.ts';
import { sharedHttp, startHttp as startOwnHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();
const startSasl = sharedSasl();

/** Creates topic `t` with three messages in partition 0 and one message in partition 1. */
async function withMessages(http: TestHttp): Promise<TestHttp> {
  await http.call('POST', '/topics', { name: 't', partitions: 2 });
  const records = [0, 0, 0, 1].map((partition, at) => ({ partition, value: 'x', timestamp: 1000 * at }));
  await http.call('POST', '/produce', { topic: 't', records });
  return http;
}

/** Commits the given offsets for topic `t`, one per partition, in partition order. */
async function commit({ broker }: TestHttp, group: string, ...offsets: number[]): Promise<void> {
  const client = broker.localClient();
  await commitOffsets(
    client.cluster,
    group,
    offsets.map((offset, partition) => ({ topic: 't', partition, offset })),
  );
  await client.close();
}

async function join({ url }: TestHttp, group: string): Promise<string> {
  const socket = await Client.open(`${url}/topics/t/consume/ws?group=${group}&offset=earliest`);
  const frames = await socket.until(({ type }) => type === 'assigned');
  // Remove the epoch prefix from the member ID.
  return frames.at(-1).member.replace(/^\d+:/, '');
}

/** The rates are null until the coordinator has taken two samples. */
const rate = expect.toSatisfy((value) => value === null || value >= 0);
const outlook = expect.toSatisfy((value) => value === null || typeof value === 'string');
const RATES = { inPerSecond: rate, outPerSecond: rate };
const MEASURED = { timeLagMs: expect.any(Number), ...RATES, outlook };
const UNKNOWN = { lag: null, timeLagMs: null, inPerSecond: null, outPerSecond: null, outlook: null };

describe('GET /groups', () => {
  test('lists the groups that consume a topic, and their lag on that topic, when a topic filter is given', async () => {
    const http = await withMessages(await startHttp());
    await http.call('POST', '/produce', { topic: 'other', records: [{ value: 'x' }, { value: 'y' }] });
    await commit(http, 'both', 1, 0);
    for (const group of ['both', 'others']) {
      await http.call('POST', `/groups/${group}/offsets`, { topic: 'other', to: 'earliest' });
    }
    expect((await http.call('GET', '/groups?topic=t')).body.groups).toMatchObject([{ group: 'both', lag: 3 }]);
  });

  test('lists the state, members and lag of each group, sorted by name', async () => {
    const http = await withMessages(await startHttp());
    expect((await http.call('GET', '/groups')).body).toEqual({ groups: [] });
    await commit(http, 'readers', 1, 0);
    await commit(http, 'älter/als ?', 3, 1);
    await commit(http, 'members', 0, 0);
    await join(http, 'members');
    const group = { type: 'classic', state: 'Empty', members: 0, ...MEASURED };
    expect((await http.call('GET', '/groups')).body.groups).toEqual([
      { group: 'members', type: 'consumer', state: 'Stable', members: 1, lag: 4, ...MEASURED },
      { ...group, group: 'readers', lag: 3 },
      { ...group, group: 'älter/als ?', lag: 0 },
    ]);
  });

  test('sends only a few broker requests, regardless of the number of groups', async () => {
    const requests: string[] = [];
    const onClient = (client: Parameters<typeof watchedClient>[0]): void => {
      watchedClient(client, (request) => void requests.push(request));
    };
    const http = await withMessages(await startOwnHttp({}, { onClient }));
    for (let at = 0; at < 30; at++) await commit(http, `group-${at}`, 0, 0);
    requests.length = 0;
    const { groups } = (await http.call('GET', '/groups')).body;
    expect(groups.map(({ lag }: { lag: number }) => lag)).toEqual(Array(30).fill(4));
    expect(requests.length).toBeLessThan(10);
  });

  test('includes groups of a type that the broker cannot describe', async () => {
    const shared = { groupId: 'shares', protocolType: 'share', groupState: 'Stable', groupType: 'Share' };
    const onClient = (client: Parameters<typeof watchedClient>[0]): void => {
      watchedClient(client, async (request) =>
        request === 'ListGroupsRequest' ? { errorCode: 0, groups: [shared] } : undefined,
      );
    };
    const { call } = await startOwnHttp({}, { onClient });
    const group = { group: 'shares', type: 'share', state: 'Stable', ...UNKNOWN };
    expect((await call('GET', '/groups')).body.groups).toEqual([{ ...group, members: null }]);
    const described = (await call('GET', '/groups/shares')).body;
    expect(described).toEqual({
      ...group,
      rebalances: null,
      epoch: null,
      assignor: '',
      coordinator: 1,
      members: [],
      offsets: [],
      worstPartition: null,
      leftOver: [],
    });
  });
});

describe('GET /groups/{group}', () => {
  test('returns the members and the lag of each partition', async () => {
    const http = await withMessages(await startHttp());
    await commit(http, 'a/b', 0, 0);
    const member = await join(http, 'a/b');
    await http.call('POST', '/topics', { name: 'other', partitions: 1 });
    const { status, body } = await http.call('GET', '/groups/a%2Fb');
    expect(status).toBe(200);
    const { clientId } = body.members[0];
    expect(clientId).toMatch(/./);
    const partitions = [0, 1].map((partition) => ({ topic: 't', partition }));
    const unread = { topic: 't', offset: 0, member, ...RATES, outlook };
    expect(body).toEqual({
      rebalances: {
        total: 1,
        recent: 1,
        recentMs: expect.any(Number),
        last: { ageMs: expect.any(Number), cause: 'joined', isReturn: false, memberId: member, clientId },
      },
      group: 'a/b',
      type: 'consumer',
      state: 'Stable',
      lag: 4,
      ...MEASURED,
      worstPartition: outlook,
      leftOver: [],
      epoch: 2,
      assignor: 'uniform',
      coordinator: 1,
      members: [
        {
          member,
          instanceId: null,
          clientId,
          host: '/127.0.0.1',
          topics: ['t'],
          pattern: null,
          epoch: 2,
          partitions,
          target: partitions,
          tasks: null,
        },
      ],
      offsets: [
        { ...unread, partition: 0, latest: 3, lag: 3 },
        { ...unread, partition: 1, latest: 1, lag: 1 },
      ],
    });
  });

  test('returns 404 for an unknown group', async () => {
    const { call } = await startHttp();
    expect((await call('GET', '/groups/none')).body).toMatchObject({ status: 404, error: 'GROUP_ID_NOT_FOUND' });
    expect((await call('DELETE', '/groups/none')).body).toMatchObject({ status: 404, error: 'GROUP_ID_NOT_FOUND' });
  });
});

describe('POST /groups/{group}/offsets', () => {
  test.each([
    ['earliest', [0, 0]],
    ['latest', [3, 1]],
    [2, [2, 1]],
    ['-2', [1, 0]],
    // The messages have timestamps 0, 1000, 2000 and 3000.
    ['1970-01-01T00:00:02Z', [2, 0]],
    ['5m', [3, 1]],
  ])('resets the offsets to %s', async (to, expected) => {
    const http = await withMessages(await startHttp());
    await commit(http, 'readers', 1);
    const moves = [
      { topic: 't', partition: 0, from: 1, to: expected[0] },
      { topic: 't', partition: 1, from: null, to: expected[1] },
    ];
    const reset = (body: object) => http.call('POST', '/groups/readers/offsets', { to, ...body });
    expect((await reset({ preview: true })).body).toEqual({ offsets: moves, plan: expect.any(Object), changed: false });
    expect((await reset({})).body).toEqual({ offsets: moves, changed: true });
    const { offsets } = (await http.call('GET', '/groups/readers')).body;
    expect(offsets.map(({ offset }: { offset: number }) => offset)).toEqual(expected);
  });

  test('sets the offset of one partition, even for a group without offsets', async () => {
    const { call } = await withMessages(await startHttp());
    const reset = (body: object) => call('POST', '/groups/new/offsets', { to: 'latest', ...body });
    expect((await reset({})).body).toMatchObject({ status: 404, error: 'GROUP_ID_NOT_FOUND' });
    expect((await reset({ partition: 1 })).body).toMatchObject({ status: 400, error: 'INVALID_REQUEST' });
    expect((await reset({ topic: 't', partition: 2 })).body.error).toBe('UNKNOWN_TOPIC_OR_PARTITION');
    expect((await reset({ topic: 't', to: 'soon' })).body).toMatchObject({ status: 400, error: 'INVALID_REQUEST' });
    const moves = [{ topic: 't', partition: 1, from: null, to: 1 }];
    expect((await reset({ topic: 't', partition: 1 })).body).toEqual({ offsets: moves, changed: true });
  });

  test('is rejected while the group has members, unless the request only previews the change', async () => {
    const http = await withMessages(await startHttp());
    await join(http, 'readers');
    const reset = (preview: boolean) =>
      http.call('POST', '/groups/readers/offsets', { to: 'earliest', topic: 't', preview });
    expect((await reset(false)).body).toMatchObject({ status: 409, error: 'NON_EMPTY_GROUP' });
    expect((await reset(true)).body).toMatchObject({ changed: false });
    expect((await http.call('DELETE', '/groups/readers')).body).toMatchObject({
      status: 409,
      error: 'NON_EMPTY_GROUP',
    });
  });
});

test('DELETE /groups/{group} deletes a group and its offsets', async () => {
  const http = await withMessages(await startHttp());
  await commit(http, 'readers', 1);
  expect((await http.call('DELETE', '/groups/readers')).status).toBe(204);
  expect((await http.call('GET', '/groups')).body.groups).toEqual([]);
});

test('groups and topics that the user may not access are omitted from lists, and requests for them are rejected', async () => {
  const http = await startSasl(WITH_ACLS);
  await ask(http, '/topics', BOB, { name: 't', partitions: 1 });
  await commit(http, 'hers', 0);
  await commit(http, 'his', 0);
  await allowAlice(http, [[ResourceType.GROUP, 'hers', AclOperation.DESCRIBE]]);
  const group = { type: 'classic', state: 'Empty', members: 0, ...UNKNOWN };
  const seen = async () => (await ask(http, '/groups', ALICE)).body.groups;
  // Alice is not authorized to see the topic either.
  expect(await seen()).toEqual([{ ...group, group: 'hers' }]);
  expect((await ask(http, '/groups/hers', ALICE)).body.offsets).toEqual([]);
  expect((await ask(http, '/groups/hers?history=true', ALICE)).body).toMatchObject({ ...UNKNOWN, history: [] });
  expect((await ask(http, '/groups/his', ALICE)).body).toMatchObject({
    status: 403,
    error: 'GROUP_AUTHORIZATION_FAILED',
  });
  const reset = await ask(http, '/groups/hers/offsets', ALICE, { to: 0, topic: 't' });
  expect(reset.body).toMatchObject({ status: 403, error: 'TOPIC_AUTHORIZATION_FAILED' });
  // The DESCRIBE permission on the cluster allows a user to see the names of all groups.
  await allowAlice(http, [[ResourceType.CLUSTER, CLUSTER_NAME, AclOperation.DESCRIBE]]);
  expect(await seen()).toEqual([
    { ...group, group: 'hers' },
    { ...group, group: 'his', members: null },
  ]);
  await allowAlice(http, [[ResourceType.TOPIC, 't', AclOperation.DESCRIBE]]);
  expect(await seen()).toMatchObject([{ lag: 0, timeLagMs: 0 }, UNKNOWN]);
});

test('a reset to the offsets of a preview is not affected by later messages', async () => {
  const http = await withMessages(await startHttp());
  await commit(http, 'g', 0, 0);
  const reset = (body: object) => http.call('POST', '/groups/g/offsets', body);
  const { offsets } = (await reset({ to: 'latest', preview: true })).body;
  await http.call('POST', '/produce', { topic: 't', partition: 0, value: 'later' });

  expect((await reset({ offsets })).body).toEqual({ offsets, changed: true });
  expect((await http.call('GET', '/groups/g')).body.offsets).toMatchObject([{ offset: 3, lag: 1 }, { offset: 1 }]);

  expect((await reset({ offsets: [{ topic: 't', partition: 1, to: 2 }] })).status).toBe(416);
  expect((await reset({ offsets: [{ topic: 't', partition: 2, to: 0 }] })).status).toBe(404);
  for (const body of [{}, { offsets, to: 'earliest' }]) expect((await reset(body)).status).toBe(400);
});
