/** The disk and the clock of each node, and the sandbox that contains them (ADR 0092). */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from '../../harness/commands.ts';
import { cache, folder, once, pythonWith, run } from '../../harness/install.ts';
import { assertSandboxed } from '../../harness/suite.ts';

/** A tmpfs that exists only inside the sandbox. */
export const scratch = '/run/samsa-faults';
const DISK_BYTES = 1024 ** 3;

export interface Machine {
  readonly disk: Disk;
  readonly clock: Clock;
}

/** Creates `scratch`, and hides the host's network namespaces, which are also in `/run`. */
export function prepareSandbox(): void {
  assertSandboxed();
  assert.ok(existsSync('/dev/loop-control'), 'the fault suite needs loop devices');
  // `unshare` makes the mounts private. Mark them as shared again, so that an unmount propagates to the copies of the
  // mounts that `ip netns exec` makes. Those copies would otherwise keep a file system mounted during a simulated power
  // cut.
  run('mount', ['--make-rshared', '/']);
  run('mount', ['-t', 'tmpfs', 'none', '/run']);
  mkdirSync(scratch);
}

/** An ext4 file system on a loop device. */
export class Disk {
  readonly path: string;
  readonly image: string;
  readonly filler: string;

  constructor(id: number) {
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
export function cutPower(machines: { pid: number | string; disk: Pick<Disk, 'path' | 'image'> }[]) {
  const args = machines.flatMap(({ pid, disk }) => [String(pid), disk.path, disk.image]);
  run(pythonWith('clients/librdkafka'), [folder('faults/nemesis', 'power-cut.py'), ...args]);
}

export function clockLibrary() {
  const source = folder('faults/nemesis', 'clock.c');
  const library = join(cache, 'faults-clock.so');
  once('faults-clock', [source], library, () => run('cc', ['-shared', '-fPIC', '-O2', '-o', library, source, '-ldl']));
  return library;
}

/** An adjustable wall clock, seen by every process that is started through `command`. */
export class Clock {
  readonly #file: string;

  constructor(id: number) {
    this.#file = join(scratch, `clock-${id}`);
    writeFileSync(this.#file, Buffer.alloc(8));
    // Copy the library, because LD_PRELOAD does not support paths with spaces, and the path of the checkout may contain
    // one.
    copyFileSync(clockLibrary(), `${this.#file}.so`);
  }

  command(command: Command): Command {
    return ['env', `LD_PRELOAD=${this.#file}.so`, `CLOCK_OFFSET_FILE=${this.#file}`, ...command];
  }

  setOffset(seconds: number) {
    // Overwrite the file in place. Other processes have it memory-mapped, so it must never be truncated.
    writeFileSync(this.#file, BigInt64Array.of(BigInt(seconds)), { flag: 'r+' });
  }
}
