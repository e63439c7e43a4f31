import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { librariesOf } from '../../../scripts/release/image-root.mjs';
import { containerSetup } from '../../harness/containers.ts';
import { aptInstall, folder, pythonWith, run } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { HERE } from './support.ts';

export default containerSetup(({ home }) => {
  pythonWith(HERE);
  installProgram('docker-compose');
  if (!existsSync('/usr/bin/pg_createcluster')) aptInstall('postgresql');

  // The images hold the kafkajs billing service with this machine's Node, so that no registry is needed.
  const root = join(home, 'billing');
  const copy = (from: string, to = from) => cpSync(from, join(root, to), { recursive: true, dereference: true });
  for (const library of librariesOf([process.execPath])) copy(library);
  copy(process.execPath, 'node');
  copy(folder(HERE, 'billing.mjs'), 'billing.mjs');
  copy(folder('../node_modules/kafkajs'), 'node_modules/kafkajs');
  const container = run('buildah', ['from', 'scratch']).trim();
  run('buildah', ['copy', container, root, '/']);
  for (const version of ['buggy', 'fixed']) {
    run('buildah', ['config', '--cmd', `/node /billing.mjs commit-first ${version}`, container]);
    run('buildah', ['commit', container, `billing:${version}`]);
  }
});
