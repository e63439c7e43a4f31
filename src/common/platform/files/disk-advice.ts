/** Advice for disk errors. Each system error has its own, with the command that solves it. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { codeOf } from '../failure.ts';

/** Facts that tell the causes of one error apart. */
export interface DiskFacts {
  /** The user of this process. Undefined on systems without user ids. */
  readonly userId: number | undefined;
  /** The path that was refused or, if it does not exist, the first existing directory above it. */
  readonly nearest: {
    readonly path: string;
    readonly ownerId: number;
    readonly isDirectory: boolean;
    /** Whether this user may access its entries. */
    readonly isOpen: boolean;
  };
  readonly hasFreeInodes: boolean;
  readonly container: 'docker' | 'kubernetes' | undefined;
}

/**
 * Advice for a failure or its cause. Undefined if there is none.
 * @param directory the log dir concerned, by default the path in the failure
 */
export function diskAdvice(failure: unknown, directory?: string): string | undefined {
  const cause = systemFailure(failure);
  const refused = cause?.path ?? directory;
  if (cause === undefined || refused === undefined) return undefined;
  return adviceFor(cause.code, directory ?? refused, factsOf(refused));
}

/** The reason why a file cannot be read, as the end of a sentence that names the file. */
export function whyUnreadable(failure: unknown): string {
  const code = codeOf(failure);
  if (code === 'ENOENT') return 'there is no such file';
  if (code === 'EISDIR') return 'it is a directory';
  return diskAdvice(failure) ?? String(failure);
}

/** Exported for tests. */
export function adviceFor(code: string, path: string, facts: DiskFacts): string | undefined {
  const { nearest, container, userId = 0 } = facts;
  const directory = nearest.path.startsWith(path) ? path : nearest.path;
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return aboutPermission(path, facts);
    case 'EROFS':
      if (container === 'kubernetes') return `${path} is read-only: mount a volume there, without readOnly: true`;
      if (container === 'docker') return `${path} is read-only: mount a volume there, without :ro`;
      return `the file system of ${path} is read-only; Linux does that after errors: check dmesg, then run mount -o remount,rw for it`;
    case 'ENOSPC':
      return facts.hasFreeInodes
        ? `the disk is full: enlarge it, or remove files that are not the broker's; df -h ${directory} shows it`
        : `the disk has room, but no inodes for more files: remove files that are not the broker's; df -i ${directory} shows it`;
    case 'EDQUOT':
      return `user ${userId} has used up its disk quota: raise it with setquota; quota -u ${userId} shows it`;
    case 'EFBIG':
      return 'a file may not grow further: raise ulimit -f, or set a smaller log.segment.bytes';
    case 'EMFILE':
      return container === undefined
        ? 'this process may not open more files: raise ulimit -n, or LimitNOFILE of its systemd unit'
        : 'this process may not open more files: start the container with a higher --ulimit nofile';
    case 'ENFILE':
      return 'the whole system has too many files open: raise sysctl fs.file-max';
    case 'EIO':
      return 'the disk has errors: check dmesg, then replace it or run fsck on it';
    case 'ENOTDIR':
    case 'EEXIST':
      return `${nearest.path} is a file, and a directory is needed: move it away, or set other log.dirs`;
    case 'ENOENT':
      return `${path} no longer exists: mount its disk again`;
    default:
      return undefined;
  }
}

function aboutPermission(path: string, { userId, nearest, container }: DiskFacts): string {
  if (userId === undefined) return `give the user that runs the broker the permission to write to ${path}`;
  if (userId === 0) {
    return `even root has no access: mount the volume with :z for SELinux, without root_squash for NFS, or run chattr -R -i ${path}`;
  }
  if (nearest.ownerId === userId) {
    return `user ${userId} owns ${nearest.path}, but may not write to it: run chmod -R u+rwX ${path}`;
  }
  const whose = `the broker runs as user ${userId}, and ${nearest.path} belongs to user ${nearest.ownerId}`;
  if (container === 'kubernetes') return `${whose}: set securityContext.fsGroup: ${userId} for the pod`;
  const isBelow = nearest.isDirectory && path.startsWith(`${nearest.path.replace(/\/$/, '')}/`);
  if (isBelow && !nearest.isOpen) return `${whose} and is closed to other users: run chmod o+x ${nearest.path} as root`;
  const chown = `chown -R ${userId} ${path}`;
  if (container === 'docker') {
    if (isBelow) return `${whose}: mount a volume at ${path}`;
    return `${whose}: run docker run --rm --user 0 --volumes-from CONTAINER busybox ${chown}`;
  }
  return `${whose}: run ${isBelow ? `mkdir -p ${path} && ` : ''}${chown} as root`;
}

function factsOf(path: string): DiskFacts {
  const nearest = nearestTo(path);
  return {
    userId: process.getuid?.(),
    nearest,
    hasFreeInodes: hasFreeInodes(nearest.path),
    container: containerOf(),
  };
}

function nearestTo(path: string): DiskFacts['nearest'] {
  try {
    const stat = fs.statSync(path);
    return { path, ownerId: stat.uid, isDirectory: stat.isDirectory(), isOpen: mayEnter(path) };
  } catch {
    const above = dirname(path);
    return above === path ? { path, ownerId: 0, isDirectory: true, isOpen: true } : nearestTo(above);
  }
}

function mayEnter(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function hasFreeInodes(path: string): boolean {
  try {
    const { files, ffree } = fs.statfsSync(path);
    // Some file systems have no fixed number of files and report 0.
    return files === 0 || ffree > 0;
  } catch {
    return true;
  }
}

function containerOf(): DiskFacts['container'] {
  if (process.env.KUBERNETES_SERVICE_HOST !== undefined) return 'kubernetes';
  return fs.existsSync('/.dockerenv') || fs.existsSync('/run/.containerenv') ? 'docker' : undefined;
}

function systemFailure(failure: unknown): { readonly code: string; readonly path: string | undefined } | undefined {
  if (typeof failure !== 'object' || failure === null) return undefined;
  const code = codeOf(failure);
  if (code !== undefined && /^E[A-Z0-9]+$/.test(code)) {
    return { code, path: 'path' in failure && typeof failure.path === 'string' ? failure.path : undefined };
  }
  return 'cause' in failure ? systemFailure(failure.cause) : undefined;
}
