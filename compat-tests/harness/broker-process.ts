/** The process of a Samsa or Apache Kafka node. `broker.ts` configures a single one, and `cluster.ts` several. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { basename, join } from 'node:path';
import { onExit } from './cleanup.ts';
import type { Command } from './commands.ts';
import { kafkaJars, quickJvm } from './java/jvm.ts';
import { HANG_MS, until } from './wait.ts';

/** `kafka` is the Apache Kafka release that Samsa tracks, and `kafka-4.3.1` an earlier one. */
export type Kind = 'samsa' | 'kafka' | `kafka-${string}`;

/** Validates a kind that comes from the command line. */
export function kindOf(word: string): Kind {
  if (word === 'samsa' || word === 'kafka') return word;
  if (word.startsWith('kafka-')) return `kafka-${word.slice('kafka-'.length)}`;
  throw new Error(`unknown broker ${word}: expected samsa, kafka or kafka-VERSION`);
}

export abstract class BrokerProcess {
  /** The brokers that have been launched and not ended. Their logs are printed when a scenario fails. */
  static readonly inUse = new Set<BrokerProcess>();

  /** Can be changed while the process is stopped, to hand its data to another broker. */
  kind: Kind;
  /** The directory of its properties file and its output. */
  readonly home: string;
  readonly properties: string;
  readonly logFile: string;
  /** The `host:port` for clients. */
  abstract readonly address: string;
  /** The first log directory. */
  abstract readonly data: string;
  /** Additional environment variables. */
  env: NodeJS.ProcessEnv = {};
  startTimeoutMs = HANG_MS;
  stopTimeoutMs = HANG_MS;
  /** The time from the last launch to the first response. */
  readyMs = Number.NaN;
  /** Resolves with the exit code of the last process, or with the signal that ended it. */
  exited: Promise<number | string | null> = Promise.resolve(null);
  #child: ChildProcess | undefined;
  #isStopping = false;

  constructor(kind: Kind, home: string) {
    this.kind = kind;
    this.home = home;
    this.properties = join(home, 'server.properties');
    this.logFile = join(home, 'log');
  }

  protected abstract command(): Command;

  /** The listener that responds once the node has started. */
  protected get readinessAddress(): string {
    return this.address;
  }

  get name(): string {
    return `${this.kind} at ${this.address}`;
  }

  get pid(): number {
    return this.#child!.pid!;
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  /** The output across all restarts. */
  get log(): string {
    return existsSync(this.logFile) ? readFileSync(this.logFile, 'utf8') : '';
  }

  printLog(): void {
    console.log(`the log of ${this.name} ends with:\n${this.log.slice(-6000)}`);
  }

  /** Resolves once the node responds to requests. Apache Kafka responds only after it has joined its cluster. */
  async start(): Promise<void> {
    this.launch();
    const startedMs = performance.now();
    await this.untilReady('to respond', () => respondsToApiVersions(this.readinessAddress));
    this.readyMs = performance.now() - startedMs;
  }

  /** Like `until`, but fails as soon as the process exits, and adds its log to the error. */
  protected async untilReady(what: string, isReady: () => Promise<boolean>): Promise<void> {
    await until(what, async () => !this.isRunning || isReady(), this.startTimeoutMs).catch(() => {
      throw this.error(`failed ${what} within ${this.startTimeoutMs} ms`);
    });
    if (!this.isRunning) throw this.error(`exited during startup with ${await this.exited}`);
  }

  /** Starts the process without waiting for it. */
  launch(): void {
    const [program, ...args] = this.command();
    const log = openSync(this.logFile, 'a');
    const env = { ...process.env, ...this.env };
    const child = spawn(program, args, { cwd: this.home, env, stdio: ['ignore', log, log] });
    closeSync(log);
    child.once(
      'exit',
      onExit(() => child.kill('SIGKILL')),
    );
    this.exited = new Promise((resolve) => child.once('exit', (code, signal) => resolve(signal ?? code)));
    this.#child = child;
    this.#isStopping = false;
    BrokerProcess.inUse.add(this);
  }

  /** Throws if the process has exited without being stopped. */
  expectRunning(): void {
    if (this.#child === undefined || this.isRunning || this.#isStopping) return;
    throw this.error(`exited unexpectedly with ${this.#child.signalCode ?? this.#child.exitCode}`);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /** Requests a graceful shutdown without waiting for it. */
  terminate(): void {
    this.expectRunning();
    this.#isStopping = true;
    this.signal('SIGTERM');
  }

  /** Shuts the process down gracefully, and keeps its data. Throws if it had died, or if the shutdown is unclean. */
  async stop(): Promise<void> {
    this.terminate();
    if (!this.isRunning) return;
    const timer = setTimeout(() => this.signal('SIGKILL'), this.stopTimeoutMs);
    const status = await this.exited;
    clearTimeout(timer);
    // A JVM reports the signal in its exit code, even after a clean shutdown.
    const isClean = this.kind === 'samsa' ? status === 0 : status !== 'SIGKILL';
    if (!isClean) throw this.error(`did not shut down cleanly, and ended with ${status}`);
  }

  /** Crashes the process, and keeps its data. Throws if it had died already. */
  async kill(): Promise<void> {
    this.expectRunning();
    await this.end();
  }

  /** Crashes Samsa so that it finds, at its next start, that its machine has restarted. No record is lost. */
  async losePower(): Promise<void> {
    await this.kill();
    for (const path of readdirSync(this.data, { recursive: true, encoding: 'utf8' })) {
      if (basename(path) === '.disk-session') rmSync(join(this.data, path));
    }
  }

  /** Kills the process if it is still running. */
  async end(): Promise<void> {
    this.#isStopping = true;
    this.signal('SIGKILL');
    BrokerProcess.inUse.delete(this);
    await this.exited;
  }

  protected error(what: string): Error {
    return new Error(`${this.name} ${what}:\n${this.log.slice(-8000)}`);
  }
}

/** The command that runs a main class of Apache Kafka. */
export function kafkaCommand(kind: Kind, mainClass: string, java = quickJvm): Command {
  return ['java', ...java, '-cp', kafkaJars(kind.split('-')[1]), mainClass];
}

/** A random ID in Kafka's format. It never starts with a hyphen, which would look like a command line option. */
export function randomId(): string {
  for (;;) {
    const id = randomBytes(16).toString('base64url');
    if (!id.startsWith('-')) return id;
  }
}

/** Sends ApiVersions version 0 to `host:port`, and waits for any response. */
export function respondsToApiVersions(address: string): Promise<boolean> {
  const [host, port] = address.split(':');
  // Size 10, API key 18, version 0, correlation ID 1, null client ID.
  const request = Buffer.from('0000000a0012000000000001ffff', 'hex');
  return new Promise((resolve) => {
    const socket = connect(Number(port), host, () => socket.write(request));
    const end = (hasResponded: boolean): void => {
      socket.destroy();
      resolve(hasResponded);
    };
    socket
      .setTimeout(2_000, () => end(false))
      .on('data', () => end(true))
      .on('error', () => end(false))
      .on('close', () => end(false));
  });
}
