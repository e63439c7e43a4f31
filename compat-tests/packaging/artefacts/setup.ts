/** Builds the artefacts. The short form has only this machine's platform, and only tools that install quickly. */

import { targets } from '../../../scripts/release/targets.mjs';
import { containerSetup } from '../../harness/containers.ts';
import { aptInstall, pythonWith } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { release } from '../support.ts';

export default containerSetup(({ out }, project) => {
  const isFull = !project.config.env.COMPAT_OPTIONS?.includes('--short');
  installProgram('helm');
  installProgram('weed');
  console.log(release(out, 'package', 'chart', ...(isFull ? Object.keys(targets) : []), 'image', 'image-root'));
  if (!isFull) return;
  installProgram('actionlint');
  installProgram('kubeconform');
  pythonWith('packaging/artefacts');
  aptInstall('qemu-user', 'libstdc++6-arm64-cross');
});
