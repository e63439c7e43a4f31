/** A simulated machine with a disk and a network host. It runs one process at a time. */
import type { Clock, Timer, TimerKind } from '../clock.ts';
import type { FileSystem } from '../files/file-system.ts';
import { type FileOperation, MemoryFileSystem } from '../files/memory-file-system.ts';
import type { Network } from '../network/network.ts';
import type { Random } from '../random.ts';
import type { SimulatedHost, SimulatedNetwork } from './simulated-network.ts';

/** The interfaces that a simulated process uses for time, randomness, disk and network access. */
export interface ProcessPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly fs: FileSystem;
  readonly network: Network;
}

export interface SimulatedMachineOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly network: SimulatedNetwork;
  /**
   * The maximum latencies of ordinary disk operations and of flushes, in milliseconds. Default: 0.2 and 5,
   * respectively.
   */
  readonly diskMs?: readonly [ordinary: number, flush: number];
  /** Whether the disk tracks which data has been flushed (see `MemoryFileSystemOptions`). Default: true. */
  readonly tracksDurability?: boolean;
}

/** The operations that hang on a stalled disk. Only flushes do while the page cache can serve the others. */
export type StalledOperations = 'flushes' | 'all';

const FLUSHES: ReadonlySet<FileOperation> = new Set(['sync', 'syncDirectory']);

/**
 * A simulated machine. Killing its process stops all of that process's code: its timers never fire, and its disk and
 * network calls never return. Only the simulation may kill the process; the process must not kill itself.
 */
export class SimulatedMachine {
  readonly name: string;
  readonly disk: MemoryFileSystem;
  /** The maximum latency of a flush. Each one takes a random share of it. */
  flushMs: number;
  /** A multiplier for disk latency. */
  diskSlowness = 1;
  /** Matches the files whose flushes hang until the process stops. */
  hangingFlushes: RegExp | undefined;
  /**
   * How far this machine's wall clock is ahead of the simulation's clock. Timers and the monotonic time are not
   * affected.
   */
  clockSkewMs = 0;
  readonly #options: SimulatedMachineOptions;
  readonly #host: SimulatedHost;
  #process: ProcessClock | undefined;
  /** The operations that wait for the end of a stall; undefined if the disk is not stalled. */
  #stall: { readonly holds: StalledOperations; readonly waiting: (() => void)[] } | undefined;

  constructor(options: SimulatedMachineOptions) {
    const { name, clock, random, network, tracksDurability = true } = options;
    const [ordinaryMs, flushMs] = options.diskMs ?? [0.2, 5];
    this.name = name;
    this.flushMs = flushMs;
    this.disk = new MemoryFileSystem({
      tracksDurability,
      random,
      now: () => clock.now() + this.clockSkewMs,
      takeTime: (operation, path) => {
        if (operation === 'sync' && this.hangingFlushes?.test(path) === true) return new Promise(() => {});
        const longestMs = this.diskSlowness * (FLUSHES.has(operation) ? this.flushMs : ordinaryMs);
        const caller = this.#process;
        return new Promise((resolve) => {
          const perform = (): void => {
            if (longestMs > 0) caller?.after(random.float() * longestMs, resolve);
            else if (caller !== undefined && caller === this.#process) resolve();
          };
          const stall = this.#stall;
          if (stall !== undefined && (stall.holds === 'all' || FLUSHES.has(operation))) stall.waiting.push(perform);
          else perform();
        });
      },
    });
    this.#options = options;
    this.#host = network.host(name);
  }

  get isRunning(): boolean {
    return this.#process !== undefined;
  }

  /** Starts a new simulated process and returns the clock, random source, file system and network that it uses. */
  boot(): ProcessPorts {
    if (this.isRunning) throw new Error(`a process is already running on ${this.name}`);
    const { clock, random } = this.#options;
    this.#process = new ProcessClock(clock, () => this.clockSkewMs);
    this.#host.powerOn();
    return { clock: this.#process, random, fs: this.disk, network: this.#host };
  }

  /** Makes disk operations hang until `resumeDisk`, even those of a later process. */
  stallDisk(holds: StalledOperations): void {
    this.#stall = { holds, waiting: this.#stall?.waiting ?? [] };
  }

  resumeDisk(): void {
    const waiting = this.#stall?.waiting ?? [];
    this.#stall = undefined;
    for (const perform of waiting) perform();
  }

  /**
   * Holds the process's timers and disk operations until the returned function is called. To hold its traffic too, cut
   * its links.
   */
  pause(): () => void {
    return this.#process?.pause() ?? (() => {});
  }

  /** Kills the process. Its writes stay on disk, its connections are closed, and its ports refuse new connections. */
  kill(): void {
    this.#stop();
    this.#host.killed();
    this.disk.kill();
  }

  /** Powers the machine off until the next `boot`. The seed determines how much unflushed data survives. */
  losePower(): void {
    this.#stop();
    this.#host.powerOff();
    this.disk.crash();
  }

  #stop(): void {
    this.#process?.stop();
    this.#process = this.hangingFlushes = undefined;
  }
}

/** A per-process clock whose timers are cancelled when the process stops. */
export class ProcessClock implements Clock {
  readonly #clock: Clock;
  readonly #skewMs: () => number;
  readonly #timers = new Set<Timer>();
  #isStopped = false;
  /** The timers that have expired during a pause; undefined if the process is not paused. */
  #held: (() => void)[] | undefined;

  constructor(clock: Clock, skewMs: () => number) {
    this.#clock = clock;
    this.#skewMs = skewMs;
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  /** Holds the timers that expire until the returned function is called. A paused process cannot be paused again. */
  pause(): () => void {
    if (this.#held !== undefined) return () => {};
    const held: (() => void)[] = [];
    this.#held = held;
    return () => {
      this.#held = undefined;
      for (const expire of held) this.#clock.nextIteration(expire);
    };
  }

  now(): number {
    return this.#clock.now() + this.#skewMs();
  }

  monotonic(): number {
    return this.#clock.monotonic();
  }

  after(delayMs: number, run: () => void, kind?: TimerKind): Timer {
    if (this.#isStopped) return { cancel: () => {} };
    const expire = (): void => {
      if (this.#held !== undefined) this.#held.push(expire);
      else if (this.#timers.delete(timer)) run();
    };
    const inner = this.#clock.after(delayMs, expire, kind);
    const timer = {
      cancel: () => {
        inner.cancel();
        this.#timers.delete(timer);
      },
    };
    this.#timers.add(timer);
    return timer;
  }

  nextIteration(run: () => void): void {
    this.#clock.nextIteration(() => {
      if (!this.#isStopped) run();
    });
  }
}
