/** Tests every option of kafka-consumer-groups and kafka-groups, on a dedicated broker that has groups of all types. */
import { Raw } from '../../../harness/raw/connection.ts';

/** Masks classic member IDs, and the column padding that depends on their width. */
const hides = [/raw-[0-9a-f-]{36}|raw-<id>/g, [/ +/g, ' ']];

export default {
  async 'options for groups of all types'({ run: runTool, file, startWith }) {
    // This module depends on the build output, so it is imported dynamically once the build has finished.
    const { makeSampleGroups, sampleSettings } = await import('../../../features/groups/sample-groups.mjs');
    const run = (line) => runTool(line, { isSorted: true, hides });
    const broker = await startWith(sampleSettings);
    const raw = await Raw.connect(broker.address, { responseTimeoutMs: 60_000 });
    try {
      await makeSampleGroups((...asked) => raw.request(...asked));
      const config = `--command-config ${file('admin.properties', 'client.id=admin\n')}`;
      await list(run, config);
      await describe(run);
      await reset(run, file);
      await remove(run);
    } finally {
      raw.close();
      await broker.stop();
    }
  },
};

async function list(run, config) {
  const filters = ['--consumer', '--share', '--streams', '--group-type consumer', '--protocol consumer', config];
  for (const filter of filters) await run(`kafka-groups --list ${filter}`);
  const others = ['--state --type', '--state reconciling,empty', '--type consumer', `--timeout 20000 ${config}`];
  for (const filter of others) await run(`kafka-consumer-groups --list ${filter}`);
  for (const pattern of ['bil+s', '(bills']) await run(`kafka-consumer-groups --validate-regex ${pattern}`);
}

async function describe(run) {
  for (const view of ['--offsets', '--members', '--state']) {
    await run(`kafka-consumer-groups --describe --group moving ${view}`);
    await run(`kafka-consumer-groups --describe --all-groups ${view} --verbose`);
  }
  for (const group of ['counts', 'workers']) await run(`kafka-consumer-groups --describe --group ${group}`);
}

async function reset(run, file) {
  const idle = 'kafka-consumer-groups --group idle --reset-offsets';
  const targets = ['--to-earliest', '--to-latest', '--to-current', '--shift-by -2', '--by-duration PT1H'];
  for (const target of targets) await run(`${idle} ${target} --topic orders:0,3 --dry-run`);
  await run(`${idle} --to-datetime 2024-01-01T02:30:00.000Z --all-topics --execute`);
  await run('kafka-consumer-groups --describe --group idle');
  await run(`${idle} --to-offset 1 --topic bills --export --dry-run`);
  await run(`${idle} --from-file ${file('idle.csv', 'bills,0,1\norders,2,9\n')} --execute`);
  await run('kafka-consumer-groups --describe --group idle');
  await run('kafka-consumer-groups --all-groups --reset-offsets --to-earliest --all-topics --execute');
}

async function remove(run) {
  for (const group of ['moving', 'idle'])
    await run(`kafka-consumer-groups --group ${group} --delete-offsets --topic orders:1`);
  await run('kafka-consumer-groups --describe --group idle');
  await run('kafka-consumer-groups --delete --group counts');
  await run('kafka-consumer-groups --delete --all-groups');
  await run('kafka-groups --list');
}
