/**
 * Tests data directory compatibility in both directions: Samsa on Apache Kafka's data, Apache Kafka on Samsa's data,
 * and back. `npm run test:compat -- data-directory --full`;
 * ONLY=golden,there-and-back,unfinished,groups,streams,variants selects parts, and SEED=… changes the history.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isShort } from '../../harness/wait.ts';
import { compare, describe, settle } from './compare.mjs';
import { thereAndBack } from './kafka-on-samsa.mjs';
import { variant, variants } from './kafka-variants.mjs';
import { goldenDirectory, kafkasOwn } from './samsa-on-kafka.mjs';

const only = process.env.ONLY?.split(',');
const seed = Number(process.env.SEED ?? 1);

let failed = 0;

for (const release of ['4.3.1', '4.4.0']) {
  await scenario('golden', `Samsa opens a Kafka ${release} directory: clients see the same data`, async (home) => {
    const { compared, differences } = await goldenDirectory(home, release);
    holds(differences, []);
    return `${compared} values`;
  });
}
for (const end of isShort ? ['SIGKILL'] : ['SIGTERM', 'SIGKILL']) {
  await scenario(
    'there-and-back',
    `Kafka opens Samsa's directory after ${end}, then Samsa reopens it: clients see the same data`,
    async (home) => {
      const { samsa, kafka, back } = await thereAndBack(home, { seed, end });
      const there = compare(samsa, kafka);
      holds(there.differences, kafkasOwn);
      holds(compare(kafka, back).differences, kafkasOwn);
      return `${there.compared} values`;
    },
  );
}
for (const [maker, heir] of [
  ['samsa', 'kafka'],
  ['kafka', 'samsa'],
]) {
  await scenario(
    'unfinished',
    `${heir} recovers the open, prepared and finished transactions left when ${maker} is killed`,
    async (home) => {
      // This module depends on the build output, so it is imported dynamically once the build has finished.
      const { unfinished } = await import('./unfinished.mjs');
      return unfinished(home, maker, heir);
    },
  );
  await scenario('groups', `active groups of all types migrate from ${maker} to ${heir} and back`, async (home) => {
    const { runningGroups } = await import('./running-groups.mjs');
    return runningGroups(home, maker, heir);
  });
}
await scenario('streams', 'streams groups migrate from Kafka to Samsa and back, byte for byte', async (home) => {
  const { streamsGroupsThereAndBack } = await import('./streams-groups.mjs');
  return streamsGroupsThereAndBack(home);
});
for (const [name, how] of Object.entries(variants)) {
  await scenario('variants', `Samsa opens a Kafka directory ${name}: clients see the same data`, async (home) => {
    const { compared, differences } = await variant(home, how, seed);
    holds(differences, kafkasOwn);
    return `${compared} values`;
  });
}
process.exitCode = failed === 0 ? 0 : 1;

function holds(differences, known) {
  const { left, unused } = settle(differences, known);
  assert.deepEqual(left.map(describe), [], 'differences');
  assert.deepEqual(unused, [], 'known differences no longer occur: remove them from the list');
}

async function scenario(name, what, work) {
  if (only !== undefined && !only.includes(name)) return;
  const home = mkdtempSync(join(tmpdir(), 'data-directory-'));
  try {
    console.log(`ok ${what} (${await work(home)})`);
    rmSync(home, { recursive: true, force: true });
  } catch (error) {
    failed += 1;
    console.log(`not ok ${what}: ${String(error?.stack ?? error)}`);
    console.log(`# its directory is kept: ${home}`);
  }
}
