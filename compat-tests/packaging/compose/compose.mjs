/**
 * `npm run test:compat -- compose`: runs Compose files that were written for other Kafka images, with Samsa's image.
 * Those in `projects/` follow the patterns of public projects. To run others, pass their paths.
 */
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { release, runIsolated, withContainers } from '../../harness/containers.mjs';
import { folder, npmInstall } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';

const projects = folder('packaging/compose', 'projects');
const given = process.argv.slice(2).map((path) => resolve(path));
const own = readdirSync(projects).flatMap((name) => (name.endsWith('.yaml') ? join(projects, name) : []));

installProgram('docker-compose');
await withContainers((home) => {
  release(join(home, 'release'), 'image');
  runIsolated(folder('packaging/compose', 'isolated.mjs'), [home, ...(given.length > 0 ? given : own)]);
});
