/** Tests every option of kafka-consumer-groups and kafka-groups, on a dedicated broker that has groups of all types. */

import { join } from 'node:path';
import { test } from 'vitest';
import { makeSampleGroups, sampleSettings } from '../../../features/groups/sample-groups.ts';
import type { Hidden } from '../../../harness/java/toolbox.ts';
import { Raw } from '../../../harness/raw/connection.ts';
import { file, home, run, startOn } from '../transcripts.ts';

/** Masks classic member IDs, and the column padding that depends on their width. */
const hides: Hidden[] = [/raw-[0-9a-f-]{36}|raw-<id>/g, [/ +/g, ' ']];
const sorted = (line: string) => run(line, { isSorted: true, hides });

export function groupOptionScenarios(): void {
  test('options for groups of all types', async () => {
    const broker = await startOn([join(home, 'groups')], { settings: sampleSettings });
    const raw = await Raw.connect(broker.address, { responseTimeoutMs: 60_000 });
    try {
      await makeSampleGroups(raw.request);
      const config = `--command-config ${file('admin.properties', 'client.id=admin\n')}`;
      await list(config);
      await describe();
      await reset();
      await remove();
    } finally {
      raw.close();
      await broker.stop();
    }
  });
}

async function list(config: string) {
  const filters = ['--consumer', '--share', '--streams', '--group-type consumer', '--protocol consumer', config];
  for (const filter of filters) await sorted(`kafka-groups --list ${filter}`);
  const others = ['--state --type', '--state reconciling,empty', '--type consumer', `--timeout 20000 ${config}`];
  for (const filter of others) await sorted(`kafka-consumer-groups --list ${filter}`);
  for (const pattern of ['bil+s', '(bills']) await sorted(`kafka-consumer-groups --validate-regex ${pattern}`);
}

async function describe() {
  for (const view of ['--offsets', '--members', '--state']) {
    await sorted(`kafka-consumer-groups --describe --group moving ${view}`);
    await sorted(`kafka-consumer-groups --describe --all-groups ${view} --verbose`);
  }
  for (const group of ['counts', 'workers']) await sorted(`kafka-consumer-groups --describe --group ${group}`);
}

async function reset() {
  const idle = 'kafka-consumer-groups --group idle --reset-offsets';
  const targets = ['--to-earliest', '--to-latest', '--to-current', '--shift-by -2', '--by-duration PT1H'];
  for (const target of targets) await sorted(`${idle} ${target} --topic orders:0,3 --dry-run`);
  await sorted(`${idle} --to-datetime 2024-01-01T02:30:00.000Z --all-topics --execute`);
  await sorted('kafka-consumer-groups --describe --group idle');
  await sorted(`${idle} --to-offset 1 --topic bills --export --dry-run`);
  await sorted(`${idle} --from-file ${file('idle.csv', 'bills,0,1\norders,2,9\n')} --execute`);
  await sorted('kafka-consumer-groups --describe --group idle');
  await sorted('kafka-consumer-groups --all-groups --reset-offsets --to-earliest --all-topics --execute');
}

async function remove() {
  for (const group of ['moving', 'idle']) {
    await sorted(`kafka-consumer-groups --group ${group} --delete-offsets --topic orders:1`);
  }
  await sorted('kafka-consumer-groups --describe --group idle');
  await sorted('kafka-consumer-groups --delete --group counts');
  await sorted('kafka-consumer-groups --delete --all-groups');
  await sorted('kafka-groups --list');
}
