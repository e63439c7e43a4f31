/**
 * Installs programs such as Helm. They come from conda-forge if micromamba is available. Otherwise, those written in Go
 * are built from source, which takes minutes.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { cache, run } from './install.ts';

const PROGRAMS = {
  helm: { conda: 'kubernetes-helm=4.2.0', go: 'helm.sh/helm/v4/cmd/helm@v4.2.0' },
  actionlint: { conda: 'actionlint=1.7.12', go: 'github.com/rhysd/actionlint/cmd/actionlint@v1.7.12' },
  kubeconform: { go: 'github.com/yannh/kubeconform/cmd/kubeconform@v0.8.0' },
  weed: { conda: 'seaweedfs=4.18' },
  'docker-compose': { conda: 'docker-compose' },
  // Gradle runs on the machine's JDK, so conda's is left out.
  gradle: { conda: '--no-deps gradle=9.3.1' },
};

const isInstalled = (name: string): boolean => spawnSync(name, ['--help']).error === undefined;

/** Installs the program, and adds it to the `PATH` of this process and its children. */
export function installProgram(name: keyof typeof PROGRAMS): void {
  if (isInstalled(name)) return;
  const { conda, go }: { conda?: string; go?: string } = PROGRAMS[name];
  const prefix = join(cache, `program-${name}`);
  process.env.PATH += delimiter + join(prefix, 'bin');
  if (existsSync(join(prefix, 'bin', name))) return;
  if (conda !== undefined && isInstalled('micromamba')) {
    const options = ['--quiet', '--yes', '--prefix', prefix, '--channel', 'conda-forge'];
    run('micromamba', ['create', ...options, ...conda.split(' ')]);
  } else if (go !== undefined) {
    run('go', ['install', go], { env: { ...process.env, GOBIN: join(prefix, 'bin') } });
  } else {
    throw new Error(`${name} is not installed, and this suite needs it or micromamba`);
  }
}
