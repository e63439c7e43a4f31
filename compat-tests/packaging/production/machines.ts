/** Empty Debian machines for the production guide. Each is a container that boots systemd, with its own address. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { exec } from '../../harness/commands.ts';
import { aptInstall, cache, once, run } from '../../harness/install.ts';
import { until } from '../../harness/wait.ts';
import type { Network } from './network.ts';

const ROOT = join(cache, 'debian');
/** Prometheus runs outside the machines. Installing it here keeps its service off the machine that runs the tests. */
export const PROMETHEUS = join(ROOT, 'usr/bin/prometheus');
export const PROMTOOL = join(ROOT, 'usr/bin/promtool');

export function installDebian(): void {
  if (!existsSync('/usr/sbin/debootstrap')) aptInstall('debootstrap', 'debian-archive-keyring');
  once('debian', [], ROOT, () => {
    rmSync(ROOT, { recursive: true, force: true });
    mkdirSync(ROOT, { recursive: true });
    run('debootstrap', ['--variant=minbase', '--include=systemd,sudo,prometheus', 'bookworm', ROOT]);
    run('chroot', [ROOT, 'systemctl', 'mask', 'prometheus.service', 'getty.target']);
  });
}

/** Replaces the machine with an empty one. */
export async function boot(network: Network, name: string): Promise<void> {
  await network.remove(name);
  // With SYS_ADMIN, systemd applies the unit's file system restrictions instead of skipping them.
  const options = ['--systemd=always', '--cap-add=SYS_ADMIN', '--rootfs', `${ROOT}:O`];
  // The data has its own file systems, so that the disk alerts do not depend on the machine that runs the test.
  const disks = ['/var/lib/samsa', '/srv'].map((path) => `--tmpfs=${path}:size=1g,mode=755`);
  await network.start(name, name, [...disks, ...options, '/lib/systemd/systemd']);
  const state = async () => (await exec(['podman', 'exec', name, 'systemctl', 'is-system-running'])).out;
  await until(`${name} to boot`, async () => /running|degraded/.test(await state()), 120_000);
}

/** Writes an `ssh` that runs its command on a machine. */
export function writeSsh(directory: string): void {
  const script = '#!/bin/sh\nhost=$1; shift\nexec podman exec --interactive "$host" sh -c "$*"\n';
  writeFileSync(join(directory, 'ssh'), script, { mode: 0o755 });
}
