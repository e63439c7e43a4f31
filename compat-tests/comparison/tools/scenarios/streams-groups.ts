/** Tests every option of kafka-streams-groups, and how kafka-groups lists streams groups. */
import { test } from 'vitest';
import { Raw } from '../../../harness/raw/connection.ts';
import {
  coordinatorReady,
  countingTopology,
  joining,
  StreamsMember,
  settle,
} from '../../../harness/raw/streams-member.ts';
import { file, run } from '../transcripts.ts';

/**
 * Group configs that disable Apache Kafka's default rebalance and assignment delays, and request one standby replica.
 */
const CONFIGS = 'streams.initial.rebalance.delay.ms=0,streams.assignment.interval.ms=0,streams.num.standby.replicas=1';

export function streamsGroupScenarios(address: string): void {
  test('kafka-streams-groups', async () => {
    const raw = await Raw.connect(address);
    const { request } = raw;
    /** Creates a stable group with a committed offset. Returns a function that makes its members leave. */
    const application = async (groupId: string, memberIds: string[]) => {
      await run(`kafka-configs --alter --group ${groupId} --add-config ${CONFIGS}`, { isPrivate: true });
      await coordinatorReady(request, groupId);
      const members: StreamsMember[] = [];
      for (const memberId of memberIds) {
        members.push(new StreamsMember(request, joining(groupId, memberId, countingTopology(groupId, 'words'))));
        await settle(request, members);
      }
      const { memberId = '', memberEpoch = 0 } = members[0]!.next;
      const topics = [{ name: 'words', partitions: [{ partitionIndex: 0, committedOffset: 4 }] }];
      await request('OffsetCommit', 9, { groupId, memberId, generationIdOrMemberEpoch: memberEpoch, topics });
      return async () => {
        for (const member of members) await member.beat({ memberEpoch: -1 });
      };
    };
    try {
      await run('kafka-topics --create --topic words');
      await run('kafka-console-producer --topic words', { input: 'word\n'.repeat(10) });
      await run('kafka-topics --alter --topic words --partitions 2');
      const stopTally = await application('tally', ['a', 'b']);
      await (await application('idle', ['c']))();
      await listAndDescribe();
      await run('kafka-streams-groups --group tally --reset-offsets --to-earliest --all-input-topics --execute');
      await run('kafka-streams-groups --group tally --delete-offsets --input-topic words');
      await run('kafka-streams-groups --group tally --delete');
      await stopTally();
      await resetOffsets();
      await deleteGroups();
      await run('kafka-topics --delete --topic words');
    } finally {
      raw.close();
    }
  });
}

async function listAndDescribe() {
  const sorted = (line: string) => run(line, { isSorted: true });
  await sorted('kafka-streams-groups --list');
  await sorted('kafka-streams-groups --list --state');
  await sorted('kafka-streams-groups --list --state stable');
  await sorted(
    `kafka-streams-groups --list --timeout 20000 --command-config ${file('admin.properties', 'client.id=x')}`,
  );
  await sorted('kafka-groups --list --streams');
  await sorted('kafka-groups --list --group-type streams');
  await sorted('kafka-groups --list --protocol streams');
  for (const view of ['', ' --offsets', ' --members', ' --state']) {
    await sorted(`kafka-streams-groups --group tally --describe${view}`);
    await sorted(`kafka-streams-groups --group tally --describe${view} --verbose`);
  }
  await run('kafka-streams-groups --group tally --describe --topology');
  await sorted('kafka-streams-groups --all-groups --describe --state');
  await run('kafka-streams-groups --group nobody --describe');
  await run('kafka-consumer-groups --group tally --describe');
}

async function resetOffsets() {
  const reset = (options: string) =>
    run(`kafka-streams-groups --group tally --reset-offsets ${options}`, { isSorted: true });
  const targets = ['--to-earliest', '--to-latest', '--to-current', '--shift-by -2', '--by-duration PT1H'];
  for (const target of [...targets, '--to-datetime 2001-01-01T00:00:00.000']) {
    await reset(`${target} --input-topic words:0 --dry-run`);
  }
  await run('kafka-streams-groups --all-groups --reset-offsets --to-latest --all-input-topics --dry-run', {
    isSorted: true,
  });
  const { out } = await reset('--to-offset 2 --input-topic words:0 --export --dry-run');
  await reset(`--from-file ${file('tally.csv', out)} --input-topic words:0 --execute`);
  await reset('--to-current --input-topic words:0 --dry-run');
  await reset('--to-earliest --input-topic words:0 --execute --delete-internal-topic tally-counts-changelog');
  await internalTopics();
  await reset('--to-earliest --all-input-topics --execute --delete-all-internal-topics');
  await internalTopics();
}

async function deleteGroups() {
  await run('kafka-streams-groups --group tally --delete-offsets --input-topic words:0');
  await run('kafka-streams-groups --group tally --delete-offsets --all-input-topics', { isSorted: true });
  await run('kafka-streams-groups --group idle --delete --delete-all-internal-topics');
  await internalTopics();
  await run('kafka-streams-groups --all-groups --delete');
  await run('kafka-streams-groups --group tally --delete');
  await run('kafka-streams-groups --list');
}

function internalTopics() {
  return run('kafka-topics --list --topic (tally|idle)-.*');
}
