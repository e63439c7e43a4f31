/** Troubleshooting advice for each disk error code, including the command that fixes it. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { codeOf, orUndefined } from '../failure.ts';

/** For Windows, where a file that another program has open cannot be changed. */
const CLOSE_PROGRAMS = 'close the program that keeps a file open there, and exclude the directory from virus scans';

/** Details that distinguish between possible causes of an error. */
export interface DiskFacts {
  /** The user ID of this process. Undefined on systems without user IDs. */
  readonly userId: number | undefined;
  /** The path that caused the error or, if it does not exist, its nearest existing ancestor. */
  readonly nearest: {
    readonly path: string;
    readonly ownerId: number;
    readonly isDirectory: boolean;
    /** Whether the current user has execute (search) permission on the directory. */
    readonly isOpen: boolean;
    /** Whether it is on another file system than the root directory. */
    readonly isOnVolume: boolean;
  };
  readonly hasFreeInodes: boolean;
  readonly container: 'docker' | 'kubernetes' | undefined;
}

/**
 * Returns troubleshooting advice for a disk error or its cause; undefined if there is none.
 * @param directory the affected log directory; defaults to the error's path
 */
export function diskAdvice(failure: unknown, directory?: string): string | undefined {
  const cause = systemFailure(failure);
  const refused = cause?.path ?? directory;
  if (cause === undefined || refused === undefined) return undefined;
  return adviceFor(cause.code, directory ?? refused, factsOf(refused));
}

/** Describes why a file cannot be read. The text is meant to be appended to a message that names the file. */
export function whyUnreadable(failure: unknown): string {
  const code = codeOf(failure);
  if (code === 'ENOENT') return 'there is no such file';
  if (code === 'EISDIR') return 'it is a directory';
  return diskAdvice(failure) ?? String(failure);
}

/** Returns the advice for an error code, given the facts about the path. Exported for tests. */
export function adviceFor(code: string, path: string, facts: DiskFacts): string | undefined {
  const { nearest, container, userId = 0 } = facts;
  const directory = nearest.path.startsWith(path) ? path : nearest.path;
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return aboutPermission(path, facts);
    case 'EBUSY':
      return facts.userId === undefined ? CLOSE_PROGRAMS : undefined;
    case 'EROFS':
      if (container === 'kubernetes') return `${path} is read-only: mount a volume there, without readOnly: true`;
      if (container === 'docker') return `${path} is read-only: mount a volume there, without :ro`;
      return `the file system of ${path} is read-only, which can happen after disk errors: check dmesg, then remount it with mount -o remount,rw`;
    case 'ENOSPC':
      return facts.hasFreeInodes
        ? `the disk is full: enlarge it, or remove files that do not belong to the broker; check with df -h ${directory}`
        : `the disk has free space but no free inodes: remove files that do not belong to the broker; check with df -i ${directory}`;
    case 'EDQUOT':
      return `user ${userId} has used up its disk quota: raise it with setquota; check with quota -u ${userId}`;
    case 'EFBIG':
      return 'the file size limit was reached: raise ulimit -f, or set a smaller log.segment.bytes';
    case 'EMFILE':
      return container === undefined
        ? 'the process has too many open files: raise ulimit -n, or LimitNOFILE in its systemd unit'
        : 'the process has too many open files: start the container with a higher --ulimit nofile';
    case 'ENFILE':
      return 'the whole system has too many files open: raise sysctl fs.file-max';
    case 'EIO':
      return 'the disk has errors: check dmesg, then replace it or run fsck on it';
    case 'ENOTDIR':
    case 'EEXIST':
      return `${nearest.path} is a file, not a directory: move it, or change log.dirs`;
    case 'ENOENT':
      return nearest.path.startsWith(path) && nearest.isDirectory
        ? `a file in ${nearest.path} was deleted while the broker was running: restart the broker`
        : `${path} no longer exists: mount its disk again`;
    default:
      return undefined;
  }
}

function aboutPermission(path: string, { userId, nearest, container }: DiskFacts): string {
  if (userId === undefined) return `grant the user that runs the broker write access to ${path}, or ${CLOSE_PROGRAMS}`;
  if (userId === 0) {
    return `access is denied even to root: with SELinux, mount the volume with :z; with NFS, export it without root_squash; otherwise run chattr -R -i ${path}`;
  }
  if (nearest.ownerId === userId) {
    return `user ${userId} owns ${nearest.path}, but may not write to it: run chmod -R u+rwX ${path}`;
  }
  const whose = `the broker runs as user ${userId}, and ${nearest.path} belongs to user ${nearest.ownerId}`;
  if (container === 'kubernetes') return `${whose}: set securityContext.fsGroup: ${userId} for the pod`;
  const isBelow = nearest.isDirectory && path.startsWith(`${nearest.path.replace(/\/$/, '')}/`);
  if (isBelow && !nearest.isOpen) {
    return `${whose} and is not accessible to other users: run chmod o+x ${nearest.path} as root`;
  }
  const chown = `chown -R ${userId} ${path}`;
  if (container === 'docker') {
    if (isBelow && !nearest.isOnVolume) return `${whose}: mount a volume at ${path}`;
    const command = isBelow ? `chown ${userId} ${nearest.path}` : chown;
    return `${whose}: run docker run --rm --user 0 --volumes-from CONTAINER busybox ${command}`;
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
    const isOnVolume = stat.dev !== fs.statSync('/').dev;
    return { path, ownerId: stat.uid, isDirectory: stat.isDirectory(), isOpen: mayEnter(path), isOnVolume };
  } catch {
    const above = dirname(path);
    return above === path ? { path, ownerId: 0, isDirectory: true, isOpen: true, isOnVolume: false } : nearestTo(above);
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
  const stats = orUndefined(() => fs.statfsSync(path));
  // A file system without a fixed number of inodes reports a total of 0.
  return stats === undefined || stats.files === 0 || stats.ffree > 0;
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
