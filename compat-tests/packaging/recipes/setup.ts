/** Copies the recipes, and installs their dependencies. With `-t`, it installs only recipes whose name matches. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/common/project.mjs';
import { containerSetup } from '../../harness/containers.ts';
import { folder, run } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { release } from '../support.ts';

const NPM = 'npm install --no-audit --no-fund --ignore-scripts';
/** Compiling without optimization halves the build time. */
export const GOFLAGS = "'-gcflags=all=-N -l' -vet=off";

const INSTALLS = {
  'testcontainers-node': NPM,
  'testcontainers-python': 'python3 -m venv .venv && .venv/bin/pip install --quiet -r requirements.txt',
  'testcontainers-go': 'go mod tidy && go test -run nothing',
  // Filter by a tag that no test has. Maven then runs no tests, but still downloads everything needed to run them.
  'testcontainers-java': 'mvn --batch-mode --quiet test -Dgroups=nothing',
  nestjs: `${NPM} ../../release/samsa-kafka-*.tgz`,
};
const SHORT = ['testcontainers-node', 'nestjs'];

export default containerSetup(({ home, out }, { config, globalConfig }) => {
  const isFull = !config.env.COMPAT_OPTIONS?.includes('--short');
  release(out, 'package', 'image');
  if (isFull) installProgram('docker-compose');
  const recipes = join(home, 'recipes');
  cpSync(join(root, 'docs', 'recipes'), recipes, { recursive: true });
  cpSync(folder('packaging/recipes/variants'), join(recipes, 'variants'), { recursive: true });
  for (const [name, install] of Object.entries(INSTALLS)) {
    const isSelected = (isFull || SHORT.includes(name)) && (globalConfig.testNamePattern?.test(name) ?? true);
    if (isSelected) run('sh', ['-c', install], { cwd: join(recipes, name), env: { ...process.env, GOFLAGS } });
  }
});
