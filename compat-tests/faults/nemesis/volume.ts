/** An emulated cloud volume with ext4, which has limited bandwidth and can stall. Use it only inside the sandbox. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { aptInstall, cache, folder, once, run } from '../../harness/install.ts';
import { until } from '../../harness/wait.ts';
import { scratch } from './machines.ts';

const VOLUME_BYTES = 16 * 1024 ** 3;
/** The dirty pages that Linux allows on a machine with 4 GB. More would hide that the volume is saturated. */
const DIRTY_BYTES = 600e6;

export function volumeProgram(): string {
  const source = folder('faults/nemesis', 'volume.c');
  const program = join(cache, 'faults-volume');
  once('faults-volume', [source], program, () => {
    if (!existsSync('/usr/include/fuse3')) aptInstall('libfuse3-dev');
    run('cc', ['-O2', '-I/usr/include/fuse3', '-o', program, source, '-lfuse3', '-lpthread', '-lm']);
  });
  return program;
}

export class Volume {
  /** Where the file system is mounted. */
  readonly path: string;
  readonly #server: ChildProcess;
  readonly #device: string;

  static async mount(megabytesPerSecond: number): Promise<Volume> {
    const home = mkdtempSync(join(scratch, 'volume-'));
    const image = join(tmpdir(), `samsa-${basename(home)}.img`);
    writeFileSync(image, '');
    truncateSync(image, VOLUME_BYTES);
    run('mkfs.ext4', ['-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image]);

    const served = join(home, 'fuse');
    mkdirSync(served);
    // A real volume does not slow down when the machine is busy.
    const server = spawn('nice', ['-n', '-10', volumeProgram(), served, image, String(megabytesPerSecond)]);
    await until('the volume is served', () => existsSync(join(served, 'disk')));
    rmSync(image);

    const device = run('losetup', ['--find', '--show', '--direct-io=on', join(served, 'disk')]).trim();
    return new Volume(join(home, 'disk'), server, device);
  }

  private constructor(path: string, server: ChildProcess, device: string) {
    this.path = path;
    this.#server = server;
    this.#device = device;
    mkdirSync(path);
    run('mount', ['-o', 'noatime', device, path]);
    // The device is released when the file system is unmounted.
    run('losetup', ['--detach', device]);
    this.#configure({ max_bytes: DIRTY_BYTES, strict_limit: 1 });
  }

  /** No operation completes or fails until `resume`. */
  stall(): void {
    this.#server.kill('SIGSTOP');
  }

  resume(): void {
    this.#server.kill('SIGCONT');
  }

  unmount(): void {
    this.resume();
    this.#configure({ max_ratio: 100, strict_limit: 0 });
    run('umount', [this.path]);
    this.#server.kill('SIGKILL');
  }

  /** Changes the device's writeback settings, some of which exist only since Linux 6.2. */
  #configure(settings: Record<string, number>): void {
    for (const [name, value] of Object.entries(settings)) {
      const file = join('/sys/block', basename(this.#device), 'bdi', name);
      if (existsSync(file)) writeFileSync(file, String(value));
    }
  }
}
