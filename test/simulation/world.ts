/**
 * Simulated machines, a network and a virtual clock, all driven by one seed, with fault injection: killed processes,
 * power failures, network partitions and broken connections.
 */
import { crc32 } from 'node:zlib';
import type { Timer } from '../../src/common/platform/clock.ts';
import type { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { type Random, seededRandom } from '../../src/common/platform/random.ts';
import { type ProcessPorts, SimulatedMachine } from '../../src/common/platform/simulation/simulated-machine.ts';
import { SimulatedNetwork } from '../../src/common/platform/simulation/simulated-network.ts';
import { Violation } from '../broker/raft/simulation/safety.ts';
import { underProfile, waitsOn } from '../support/disk-profiles/profiles.ts';
import { VirtualTime } from '../support/virtual-time.ts';
import { watchCoordinators } from './coordinator-watch.ts';

/** The program that a machine runs on every start. Rejects on a fatal error. */
export type Program = (ports: ProcessPorts) => Promise<void>;

export type Range = readonly [least: number, most: number];

/**
 * Thrown when an awaited condition is not met in time. Almost any bug can cause a timeout, so a timeout does not count
 * as detecting a particular bug.
 */
export class Timeout extends Violation {}

export class World {
  readonly random: Random;
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly machines: SimulatedMachine[] = [];
  protected readonly troubleMs: Range;
  readonly #programs = new Map<SimulatedMachine, Program>();
  readonly #restarts = new Map<SimulatedMachine, Timer>();
  #trace = 0;
  readonly #checks: (() => void)[] = [];
  #failure: Error | undefined;
  /** A human-readable event log. */
  readonly story: string[] = [];

  /** @param troubleMs the range of durations for which a machine stays down or a network link stays cut */
  constructor(seed: number, troubleMs: Range = [1, 2000]) {
    this.troubleMs = troubleMs;
    this.random = seededRandom(seed);
    this.network = new SimulatedNetwork({
      clock: this.time,
      random: this.random,
      delayMs: [0.1, 2],
      onSegment: (from, to, segment) => {
        this.#trace = crc32(segment, crc32(`${this.time.monotonic()} ${from} ${to} `, this.#trace));
      },
    });
    this.always(watchCoordinators());
  }

  /** A hash that is equal for two runs if they sent the same data at the same times. */
  get digest(): number {
    return this.#trace;
  }

  /**
   * Adds a machine and starts its program.
   * @param files the initial contents of its disk
   */
  add(name: string, program: Program, files?: MemoryFileSystem): SimulatedMachine {
    const machine = new SimulatedMachine({ name, random: this.random, network: this.network, clock: this.time });
    if (files !== undefined) machine.disk.copyFrom(files);
    this.machines.push(machine);
    this.#programs.set(machine, program);
    this.start(machine);
    return machine;
  }

  start(machine: SimulatedMachine): void {
    if (machine.isRunning) return;
    this.#restarts.get(machine)?.cancel();
    this.tell(`${machine.name} starts`);
    const ports = machine.boot();
    const fs = underProfile(ports.fs, this.random, waitsOn(ports.clock));
    this.#programs.get(machine)!({ ...ports, fs }).catch((failure) => this.fail(failure));
  }

  /** Marks the simulation run as failed. Only the first failure is kept. */
  fail(failure: unknown): void {
    this.#failure ??= failure instanceof Error ? failure : new Error(String(failure));
  }

  /** Records an event, and prints it when a single seed is being replayed. */
  tell(event: string): void {
    const line = `${this.time.monotonic().toFixed(3)} ${event}`;
    this.story.push(line);
    if (process.env.SEED !== undefined) console.log(line);
  }

  /**
   * Runs the simulation until `isTrue` returns true. Rejects if `fail` is called or `withinMs` elapses first. `what`
   * describes the awaited condition.
   */
  async until(what: string, isTrue: () => boolean, withinMs: number): Promise<void> {
    if (!(await this.#run(isTrue, withinMs))) throw new Timeout(`${what}: not within ${withinMs} ms`);
  }

  async run(ms: number): Promise<void> {
    await this.#run(() => false, ms);
  }

  /** Runs until `work` resolves. Rejects in the same cases as `until`. */
  async settled(what: string, work: Promise<unknown>, withinMs: number): Promise<void> {
    let isSettled = false;
    work.then(
      () => {
        isSettled = true;
      },
      (failure) => this.fail(failure),
    );
    await this.until(what, () => isSettled, withinMs);
  }

  /** Sleeps in virtual time; for use by simulated programs. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.time.after(ms, resolve));
  }

  async #run(isTrue: () => boolean, withinMs: number): Promise<boolean> {
    const isDone = await this.time.until(() => {
      for (const check of this.#checks) check();
      return this.#failure !== undefined || isTrue();
    }, withinMs);
    if (this.#failure !== undefined) throw this.#failure;
    return isDone;
  }

  /** Calls `check` after every event. `check` throws a `Violation` if an invariant is broken. */
  always(check: () => void): void {
    this.#checks.push(check);
  }

  // Returns true with the given probability.

  chance(probability: number): boolean {
    return this.random.float() < probability;
  }

  between([least, most]: Range): number {
    return least + (most - least) * this.random.float();
  }

  /** A random integer between the two bounds, inclusive. */
  count(least: number, most: number): number {
    return Math.floor(this.between([least, most + 1]));
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[Math.floor(this.random.float() * items.length)];
  }

  /** Calls `run` repeatedly, at random intervals drawn from the range `everyMs`. */
  repeat(everyMs: Range, run: () => void): void {
    this.time.after(this.between(everyMs), () => {
      run();
      this.repeat(everyMs, run);
    });
  }

  // Fault injection

  /**
   * Injects a temporary fault, in addition to any that are already active. The `favourite` machine is targeted more
   * often than the others.
   */
  trouble(favourite?: SimulatedMachine): void {
    const running = this.machines.filter(({ isRunning }) => isRunning);
    const victim = favourite !== undefined && this.chance(0.5) ? favourite : this.pick(running);
    if (victim === undefined) return;
    const other = this.pick(this.network.hostNames.filter((name) => name !== victim.name))!;
    const dice = this.random.float();
    if (dice < 0.5) {
      this.crash(victim);
    } else if (dice < 0.65) {
      this.tell(`${victim.name} and ${other} lose their connections`);
      this.network.reset(victim.name, other);
    } else {
      const isOneWay = this.chance(0.5);
      this.tell(`${other} does not hear ${victim.name}${isOneWay ? '' : ', nor the other way round'}`);
      this.network.cut(victim.name, other, { isOneWay });
      this.time.after(this.between(this.troubleMs), () => this.network.heal());
    }
  }

  /** Kills a machine's process or cuts its power, and restarts it after a delay. */
  crash(machine: SimulatedMachine, losesPower = this.chance(0.5)): void {
    if (!machine.isRunning) return;
    this.tell(`${machine.name} ${losesPower ? 'loses power' : 'is killed'}`);
    if (losesPower) machine.losePower();
    else machine.kill();
    this.startLater(machine);
  }

  startLater(machine: SimulatedMachine): void {
    this.#restarts.set(
      machine,
      this.time.after(this.between(this.troubleMs), () => this.start(machine)),
    );
  }

  /** Clears all faults for the rest of the run. */
  calm(): void {
    this.tell('calm');
    this.network.heal();
    for (const machine of this.machines) this.start(machine);
  }
}
