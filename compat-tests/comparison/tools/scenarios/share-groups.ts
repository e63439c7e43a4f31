/** Tests every option of kafka-share-groups, using a console share consumer as the group member. */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import type { ToolOptions } from '../../../harness/java/toolbox.ts';
import { Raw } from '../../../harness/raw/connection.ts';
import { until } from '../../../harness/wait.ts';
import { file, run } from '../transcripts.ts';

export function shareGroupScenarios(address: string): void {
  test('kafka-share-groups and kafka-console-share-consumer', async () => {
    await run('kafka-topics --create --topic jobs');
    await run('kafka-topics --create --topic other-jobs --partitions 2');
    await run('kafka-console-producer --topic jobs', {
      input: Array.from({ length: 10 }, (_, i) => `job ${i}\n`).join(''),
    });
    const tool = (line: string, how?: ToolOptions) => run(`kafka-share-groups ${line}`, { isSorted: true, ...how });
    const crew = (line: string, how?: ToolOptions) => tool(`--group crew ${line}`, how);
    await crew('--describe');
    await crew('--reset-offsets --to-earliest --topic jobs --dry-run');
    await crew('--reset-offsets --to-earliest --topic jobs --execute');
    await crew('--reset-offsets --to-latest --topic other-jobs:0,1 --execute');
    await crew('--describe');
    await crew('--reset-offsets --to-offset 4 --topic jobs:0 --execute');
    await crew('--reset-offsets --to-offset 99 --topic jobs --dry-run');
    await crew('--reset-offsets --to-current --all-topics --execute');
    await crew('--reset-offsets --to-datetime 2020-01-01T00:00:00.000 --topic jobs --dry-run');
    const exported = await crew('--reset-offsets --to-offset 7 --topic jobs --export --dry-run');
    await crew(`--reset-offsets --from-file ${file('crew.csv', exported.out)} --execute`);
    await crew(
      `--describe --offsets --verbose --timeout 60000 --command-config ${file('admin.properties', 'client.id=crew')}`,
    );
    const read = await run(
      'kafka-console-share-consumer --topic jobs --group crew --max-messages 3 --timeout-ms 60000',
    );
    assert.equal(read.out, 'job 7\njob 8\njob 9\n');
    await crew('--describe --state');

    const member = await join(address, 'crew', 'jobs');
    // Mask the epochs, because they depend on the timing of heartbeats.
    const epochs: ToolOptions = { hides: [[/ +\d+(?= |$)/g, ' <n>']] };
    await crew('--describe --members');
    await crew('--describe --members --verbose', epochs);
    await crew('--describe --state --verbose', epochs);
    await tool('--list');
    await tool('--list --state');
    await tool('--list --state Empty');
    await run('kafka-groups --list --share');
    await crew('--reset-offsets --to-earliest --topic jobs --execute');
    await crew('--delete-offsets --topic jobs');
    await crew('--delete');
    await member.leave();

    await crew('--delete-offsets --topic jobs');
    await crew('--delete-offsets --topic jobs');
    await crew('--delete-offsets --topic missing');
    await tool('--describe --all-groups');
    await tool('--group night-crew --reset-offsets --to-latest --topic jobs --execute');
    await crew('--delete');
    await crew('--delete');
    await tool('--delete --all-groups');
    await tool('--list');
  });
}

/**
 * Adds a member to the group. The member sends heartbeats until it has been assigned its partitions, and then stops.
 */
async function join(address: string, groupId: string, topic: string) {
  const raw = await Raw.connect(address);
  const beat = (memberEpoch: number) =>
    raw.request('ShareGroupHeartbeat', 1, { groupId, memberId: 'worker', memberEpoch, subscribedTopicNames: [topic] });
  await until('partitions', async () => (await beat(0)).assignment?.topicPartitions[0]);
  return { leave: () => beat(-1).finally(() => raw.close()) };
}
