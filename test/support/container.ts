import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';

/** Creates a temporary directory that mimics a container's file system with these volumes and files. */
export function container(mounted: readonly string[], files: Readonly<Record<string, string>> = {}): string {
  const root = mkdtempSync(join(tmpdir(), 'samsa-image-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const mounts = ['/', '/var/lib/samsa', ...mounted];
  const all = {
    '/proc/self/mountinfo': mounts.map((place, id) => `${id} 1 8:1 /x ${place} rw - ext4 /dev/sda1 rw\n`).join(''),
    ...Object.fromEntries(mounts.map((place) => [`${place}/keep`, ''])),
    ...files,
  };
  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}
