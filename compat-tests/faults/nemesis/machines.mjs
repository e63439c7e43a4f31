/** The disk and the clock of each node, and the sandbox that contains them (ADR 0092). */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cache, folder, once, pythonWith, run } from '../../harness/install.ts';

/** A tmpfs that exists only inside the sandbox. */
export const scratch = '/run/samsa-faults';
const DISK_BYTES = 1024 ** 3;

/**
 * Runs this program again in new network, mount and PID namespaces, and exits with the status of that run. The function
 * returns only inside the sandbox. No matter how the sandboxed run ends, the kernel then removes its processes,
 * bridges, mounts and loop devices.
 */
export function enterSandbox() {
  if (process.pid === 1 && existsSync(scratch)) return;
  if (process.getuid?.() !== 0 || !existsSync('/dev/loop-control')) {
    throw new Error('the fault suite needs Linux, root and loop devices');
  }
  // `unshare` makes the mounts private. Mark them as shared again, so that an unmount propagates to the copies of the
  // mounts that `ip netns exec` makes. Those copies would otherwise keep a file system mounted during a simulated power
  // cut.
  const setup = `mount --make-rshared / && mount -t tmpfs none /run && mkdir ${scratch} && ip link set lo up && exec "$@"`;
  const unshare = ['unshare', '--net', '--mount', '--propagation=private', '--pid', '--mount-proc', '--kill-child'];
  const command = ['--pdeathsig=KILL', ...unshare, 'sh', '-c', setup, 'sh', ...process.argv];
  const { status, error } = spawnSync('setpriv', command, { stdio: 'inherit' });
  if (error !== undefined) throw error;
  process.exit(status ?? 1);
}

/** An ext4 file system on a loop device. */
export class Disk {
  constructor(id) {
    this.path = join(scratch, `disk-${id}`);
    this.image = `${this.path}.img`;
    this.filler = join(this.path, 'filler');
    writeFileSync(this.image, '');
    truncateSync(this.image, DISK_BYTES);
    // Reserve no blocks for root, because the brokers run as root and could otherwise still write to a full disk.
    run('mkfs.ext4', ['-q', '-m', '0', '-b', '4096', this.image]);
    mkdirSync(this.path);
    this.#mount();
  }

  #mount() {
    run('mount', ['-t', 'ext4', '-o', 'loop,noinit_itable', this.image, this.path]);
  }

  /** Unmounts and remounts the disk. This replays the ext4 journal, as a reboot would. */
  remount() {
    run('umount', [this.path]);
    this.#mount();
  }

  fill() {
    const { bavail, bsize } = statfsSync(this.path);
    // fallocate fails with ENOSPC, but keeps the space that it has already allocated.
    spawnSync('fallocate', ['--length', String(DISK_BYTES), this.filler]);
    if (statfsSync(this.path).bavail * bsize > (bavail * bsize) / 10) throw new Error(`failed to fill ${this.path}`);
  }

  free() {
    rmSync(this.filler);
  }
}

/**
 * Simulates a power cut: kills the processes and discards all data that has not been flushed to their disks. The caller
 * must remount the disks afterwards.
 */
export function cutPower(machines) {
  const args = machines.flatMap(({ pid, disk }) => [String(pid), disk.path, disk.image]);
  run(pythonWith('clients/librdkafka'), [folder('faults/nemesis', 'power-cut.py'), ...args]);
}

export function clockLibrary() {
  const [source, library] = [folder('faults/nemesis', 'clock.c'), join(cache, 'faults-clock.so')];
  once('faults-clock', [source], library, () => run('cc', ['-shared', '-fPIC', '-O2', '-o', library, source, '-ldl']));
  return library;
}

/** An adjustable wall clock, seen by every process that is started through `command`. */
export class Clock {
  #file;

  constructor(id) {
    this.#file = join(scratch, `clock-${id}`);
    writeFileSync(this.#file, Buffer.alloc(8));
    // Copy the library, because LD_PRELOAD does not support paths with spaces, and the path of the checkout may contain
    // one.
    copyFileSync(clockLibrary(), `${this.#file}.so`);
  }

  command(command) {
    return ['env', `LD_PRELOAD=${this.#file}.so`, `CLOCK_OFFSET_FILE=${this.#file}`, ...command];
  }

  setOffset(seconds) {
    // Overwrite the file in place. Other processes have it memory-mapped, so it must never be truncated.
    writeFileSync(this.#file, BigInt64Array.of(BigInt(seconds)), { flag: 'r+' });
  }
}
