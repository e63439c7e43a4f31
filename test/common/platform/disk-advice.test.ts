import { expect, it } from 'vitest';
import { adviceFor, type DiskFacts, diskAdvice } from '../../../src/common/platform/files/disk-advice.ts';

const facts: DiskFacts = {
  userId: 1000,
  nearest: { path: '/data', ownerId: 1000, isDirectory: true, isOpen: true },
  hasFreeInodes: true,
  container: undefined,
};
const ofRoot = { nearest: { path: '/data', ownerId: 0, isDirectory: true, isOpen: true } };

it.each<[code: string, what: string, command: string, more: Partial<DiskFacts>]>([
  ['EACCES', "another user's volume", 'run chown -R 1000 /data as root', ofRoot],
  ['EPERM', 'the same, by the other code', 'run chown -R 1000 /data as root', ofRoot],
  ['EACCES', 'the same in Docker', 'busybox chown -R 1000 /data', { ...ofRoot, container: 'docker' }],
  ['EACCES', 'the same in Kubernetes', 'fsGroup: 1000', { ...ofRoot, container: 'kubernetes' }],
  [
    'EACCES',
    'a missing directory',
    'run mkdir -p /data && chown -R 1000 /data',
    { nearest: { ...ofRoot.nearest, path: '/' } },
  ],
  [
    'EACCES',
    'a missing one in Docker',
    'mount a volume at /data',
    { nearest: { ...ofRoot.nearest, path: '/' }, container: 'docker' },
  ],
  [
    'EACCES',
    'a directory above it that is closed',
    'run chmod o+x / as root',
    { nearest: { ...ofRoot.nearest, path: '/', isOpen: false } },
  ],
  ['EACCES', 'own files without permission', 'run chmod -R u+rwX /data', {}],
  ['EACCES', 'root, who is refused by more than permissions', 'root_squash', { userId: 0 }],
  ['EROFS', 'read-only', 'mount -o remount,rw', {}],
  ['EROFS', 'read-only in Docker', 'without :ro', { container: 'docker' }],
  ['ENOSPC', 'full', 'df -h /data', {}],
  ['ENOSPC', 'without inodes', 'df -i /data', { hasFreeInodes: false }],
  ['EDQUOT', 'above a quota', 'quota -u 1000', {}],
  ['EMFILE', 'too many open files', 'ulimit -n', {}],
  ['EMFILE', 'too many open files in a container', '--ulimit nofile', { container: 'docker' }],
  ['ENFILE', 'too many open files of all', 'fs.file-max', {}],
  ['EFBIG', 'a limit to files', 'ulimit -f', {}],
  ['EIO', 'broken', 'fsck', {}],
  ['ENOTDIR', 'a file', 'move it, or change log.dirs', {}],
  ['ENOENT', 'gone', 'mount its disk', {}],
])('%s: %s', (code, _, command, more) => {
  expect(adviceFor(code, '/data', { ...facts, ...more })).toContain(command);
});

it("returns advice based on an error's cause, and undefined for non-disk errors", () => {
  const refused = Object.assign(new Error('EIO: i/o error, write'), { code: 'EIO' });
  const failure = new Error('cannot append', { cause: new Error('cannot write', { cause: refused }) });
  expect(diskAdvice(failure, '/data')).toContain('fsck');
  expect(diskAdvice(new Error('no'), '/data')).toBeUndefined();
  expect(diskAdvice(Object.assign(new Error('closed'), { code: 'ECONNRESET' }))).toBeUndefined();
});
