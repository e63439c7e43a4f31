/**
 * Starts each given Apache Kafka release from its jars, and writes its table to `src/embedded/releases/tables/`.
 *
 *   node scripts/run.mjs compat-tests/comparison/releases/record.ts 3.7.2 4.4.0
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/common/project.mjs';
import { run } from '../../harness/install.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { observe } from './observe.ts';
import { startRelease } from './start-release.ts';

const releases = process.argv.slice(2);
if (releases.length === 0) throw new Error('name the releases to record, such as 3.7.2');

for (const release of releases) {
  const file = join(root, 'src', 'embedded', 'releases', 'tables', `${release.replace(/\.\d+$/, '')}.json`);
  const kafka = await startRelease(release);
  try {
    writeFileSync(file, JSON.stringify({ release, ...(await observe(requesterOf(kafka.address))) }));
  } finally {
    await kafka.end();
  }
  run('npx', ['biome', 'format', '--write', file]);
  console.log(`recorded ${file}`);
}
