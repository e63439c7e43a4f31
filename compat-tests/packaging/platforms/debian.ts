/** Unpacks Debian 13 packages into a cached directory, without installing or running any of them. Needs root. */
import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { aptInstall, cache, once, run } from '../../harness/install.ts';

/** Arguments: the root, the shared directory, the working directory and the command. */
const ENTER = `set -e; root=$1 shared=$2 cwd=$3; shift 3
for path in /proc /dev /sys "$shared"; do mkdir -p "$root$path"; mount --rbind "$path" "$root$path"; done
mkdir -p "$root/tmp"; cp /etc/hosts /etc/passwd "$root/etc/"
exec chroot "$root" /usr/bin/env -C "$cwd" "$@"`;

/** Returns the arguments with which `unshare` runs a command in `root`, where the directory `shared` is mounted too. */
export function inRoot(root: string, shared: string, cwd: string, command: string[]): string[] {
  return ['--mount', '--propagation', 'private', 'sh', '-c', ENTER, 'sh', root, shared, cwd, ...command];
}

/** Returns the root directory. Change `name` whenever the packages change. */
export function debianRoot(name: string, packages: string[], architecture = 'amd64'): string {
  const directory = join(cache, `debian-${name}`);
  once(`debian-${name}`, [], directory, () => {
    if (!existsSync('/usr/bin/mmdebstrap')) aptInstall('mmdebstrap', 'debian-archive-keyring');
    rmSync(directory, { recursive: true, force: true });
    const options = ['--variant=extract', `--architectures=${architecture}`, `--include=${packages}`];
    const keyring = '--keyring=/usr/share/keyrings/debian-archive-keyring.gpg';
    run('mmdebstrap', [...options, keyring, 'trixie', directory, 'http://deb.debian.org/debian']);
    for (const link of ['bin', 'lib', 'lib64']) {
      if (!existsSync(join(directory, link))) symlinkSync(`usr/${link}`, join(directory, link));
    }
  });
  return directory;
}
