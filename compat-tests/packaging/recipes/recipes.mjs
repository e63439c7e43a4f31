/**
 * `npm run test:compat -- recipes`: runs a copy of each project in `docs/recipes/` with the release artefacts.
 * Dependencies are installed first, because the recipes run without network access (`isolated.mjs`). Arguments select
 * recipes by name prefix; for example, `testcontainers` selects all four Testcontainers recipes.
 */
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { root } from '../../../scripts/project.mjs';
import { version } from '../../../scripts/release/program.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { release, runIsolated, withContainers } from '../../harness/containers.mjs';
import { folder, npmInstall, run } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { scenario } from '../artefacts/support.mjs';

await withContainers(async (home) => {
  const out = join(home, 'release');
  const npm = 'npm install --no-audit --no-fund --ignore-scripts';
  // Filter by a tag that no test has. Maven then runs no tests, but still downloads everything needed to run them.
  const maven = 'mvn --batch-mode --quiet test -Dgroups=nothing';
  const installs = {
    'testcontainers-node': npm,
    'testcontainers-python': 'python3 -m venv .venv && .venv/bin/pip install --quiet -r requirements.txt',
    'testcontainers-go': 'go mod tidy && go test -run nothing',
    'testcontainers-java': maven,
    nestjs: `${npm} ${join(out, `samsa-kafka-${version}.tgz`)}`,
    compose: 'true',
    'github-actions': 'true',
  };
  const prefixes = process.argv.length > 2 ? process.argv.slice(2) : [''];
  const names = Object.keys(installs).filter((name) => prefixes.some((prefix) => name.startsWith(prefix)));
  if (names.length === 0) throw new Error(`no such recipe; the recipes are ${Object.keys(installs).join(', ')}`);
  release(out, ...new Set(names.map((name) => (name === 'nestjs' ? 'package' : 'image'))));
  if (names.includes('compose')) installProgram('docker-compose');
  // Compiling without optimization halves the build time.
  process.env.GOFLAGS = "'-gcflags=all=-N -l' -vet=off";
  mkdirSync(join(home, 'bin'));
  symlinkSync(join(out, fileNameOf(ownTarget())), join(home, 'bin', 'samsa'));
  Object.assign(process.env, { PATH: join(home, 'bin') + delimiter + process.env.PATH, SAMSA_CACHE_DIR: home });

  const recipes = join(home, 'recipes');
  cpSync(join(root, 'docs', 'recipes'), recipes, { recursive: true });
  cpSync(folder('packaging/recipes', 'variants'), join(recipes, 'variants'), { recursive: true });
  for (const name of names.filter((each) => installs[each] !== 'true')) {
    await scenario(
      `${name}: the dependencies install successfully`,
      () => void run('sh', ['-c', installs[name]], { cwd: join(recipes, name) }),
    );
  }
  runIsolated(folder('packaging/recipes', 'isolated.mjs'), [recipes, ...names]);
});
