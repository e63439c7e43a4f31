/** Checks what accompanies the artefacts, and the workflows that publish them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inject, test } from 'vitest';
import { version } from '../../../scripts/release/program.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { run } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { fullTest } from '../../harness/suite.ts';

const { out } = inject('containers');

test('release: provides checksums and SBOMs', () => {
  const checked = run('sha256sum', ['--check', 'SHA256SUMS'], { cwd: out });
  const artefacts = [`samsa-kafka-${version}.tgz`, fileNameOf(ownTarget()), `samsa-image-${ownTarget()}.tar`];
  for (const name of [...artefacts, `samsa-chart-${version}.tgz`]) assert.ok(checked.includes(`${name}: OK`), name);
  const [ofPackage = [], ofFile = [], ofImage = []] = artefacts.map(componentsOf);
  // Check one package of each kind: one bundled into the broker, one bundled into the console, and one installed as a
  // dependency.
  for (const name of ['fastify', 'react', 'snappy']) assert.ok(ofPackage.includes(name) && ofFile.includes(name), name);
  assert.ok(!ofPackage.includes('vitest'));
  assert.ok(ofFile.includes('node') && !ofFile.includes('@napi-rs/snappy-darwin-arm64'));
  assert.ok(ofImage.includes('libc6') && ofImage.includes('node'));
});

test('release: the chart has the license and the NOTICE', () => {
  const packed = (name: string) => run('tar', ['-xOf', `samsa-chart-${version}.tgz`, `samsa/${name}`], { cwd: out });
  assert.match(packed('LICENSE'), /Apache License/);
  assert.match(packed('NOTICE'), /Apache Kafka/);
});

test('release: the package, the executable and the image have the NOTICE and the third-party licenses', () => {
  const packed = (path: string) => run('tar', ['-xOf', `samsa-kafka-${version}.tgz`, `package/${path}`], { cwd: out });
  assert.match(packed('NOTICE'), /Apache Kafka/);
  assert.match(packed('dist/THIRD-PARTY-LICENSES.txt'), /^fastify \d/m);

  const licenses = readFileSync(join(out, `${fileNameOf(ownTarget())}.licenses.txt`), 'utf8');
  assert.ok(licenses.includes(packed('NOTICE')));
  for (const name of ['fastify', 'koffi', 'snappy', 'zstd', 'liblz4', 'Node.js']) {
    assert.match(licenses, new RegExp(`^${name}\\b`, 'm'));
  }

  const share = (layer: string, path: string) => join(out, 'image-root', layer, 'usr', 'share', path);
  assert.ok(licenses.endsWith(readFileSync(share('samsa', 'doc/samsa/THIRD-PARTY-LICENSES.txt'), 'utf8')));
  assert.match(readFileSync(share('samsa', 'doc/samsa/NOTICE'), 'utf8'), /Apache Kafka/);
  assert.match(readFileSync(share('system', 'doc/bash/copyright'), 'utf8'), /common-licenses\/GPL-3/);
  assert.match(readFileSync(share('system', 'common-licenses/GPL-3'), 'utf8'), /GNU GENERAL PUBLIC LICENSE/);
});

fullTest('workflows: pass actionlint', () => {
  installProgram('actionlint');
  run('actionlint', []);
  run('actionlint', ['docs/recipes/github-actions.yaml']);
});

function componentsOf(artefact: string): string[] {
  const sbom: { components: { name: string }[] } = JSON.parse(readFileSync(join(out, `${artefact}.cdx.json`), 'utf8'));
  return sbom.components.map(({ name }) => name);
}
