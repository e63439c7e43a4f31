import { expect, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { GroupMember } from '../../../src/client/groups/group-member.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { watchedClient } from '../../support/watched-client.ts';

test('a retried offset commit does not overwrite a more recent commit', async () => {
  const { broker } = await startTestBroker();
  const client = broker.localClient();
  await client.produce('t', [{ value: 'a' }]);
  let refusals = 2;
  const sent: number[] = [];
  const watched = watchedClient(client, async (request, body) => {
    if (request !== 'OffsetCommitRequest') return undefined;
    const { topics } = body as { topics: { partitions: { committedOffset: number }[] }[] };
    const { committedOffset } = topics[0]!.partitions[0]!;
    sent.push(committedOffset);
    if (committedOffset !== 1 || refusals-- === 0) return undefined;
    const errorCode = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    return { topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode }] }] };
  });
  const left = new AbortController();
  let isJoined = (): void => {};
  const joined = new Promise<void>((resolve) => {
    isJoined = resolve;
  });
  const topics = ['t'];
  const member = new GroupMember(watched.cluster.createChild(), {
    groupId: 'g',
    topics: async () => topics,
    sessionTimeoutMs: NEVER_MS,
  });
  const running = member.run({ revoke: async () => [], assign: async () => isJoined() }, left.signal);
  await joined;
  const commits = [1, 2].map((offset) => member.tryCommit([{ topic: 't', partition: 0, offset }]));
  expect(await Promise.all(commits)).toEqual([true, true]);
  expect(sent).toEqual([1, 1, 1, 2]);
  left.abort();
  await running;
});
