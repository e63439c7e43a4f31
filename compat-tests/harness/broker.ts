/** A single Samsa or Apache Kafka node in a child process, on free ports, with a temporary data directory. */
import { appendFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerProcess, type Kind, kafkaCommand, randomId } from './broker-process.ts';
import { onExit, removeDirectory, temporaryDirectory } from './cleanup.ts';
import { type Command, outputOf, samsaScript } from './commands.ts';
import { archiveClasses } from './java/jvm.ts';
import { freePort } from './ports.ts';

export interface Listener {
  readonly name: string;
  readonly port: number;
  readonly protocol: 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';
  /** Default: 127.0.0.1. */
  readonly host?: string;
}

export interface BrokerOptions {
  /** Default: `samsa`. */
  readonly kind?: Kind | undefined;
  /** Configs as `key=value`, which override those of the harness. */
  readonly settings?: readonly string[] | undefined;
  readonly port?: number | undefined;
  /** Listeners in addition to the plaintext one. */
  readonly listeners?: readonly Listener[] | undefined;
  /** Log directories that outlive the broker. They are created and formatted if necessary. */
  readonly logDirs?: readonly string[] | undefined;
  /** The parent of the temporary directory. */
  readonly under?: string | undefined;
  readonly env?: NodeJS.ProcessEnv | undefined;
  readonly startTimeoutMs?: number | undefined;
  readonly stopTimeoutMs?: number | undefined;

  /** Samsa: also serves HTTP, at `url`. */
  readonly http?: boolean | undefined;
  /** Samsa: runs `samsa start --test`, which keeps its data in memory. */
  readonly isTestMode?: boolean | undefined;
  /** Samsa in test mode: the release to act as. */
  readonly kafkaVersion?: string | undefined;
  /** Samsa: the Node executable. */
  readonly node?: string | undefined;
  readonly nodeArgs?: readonly string[] | undefined;
  /** Samsa: starts from the `server.properties` that Apache Kafka would get. Needs `hasStaticVoters`. */
  readonly hasPropertiesFile?: boolean | undefined;
  /** Samsa: another built checkout to run. */
  readonly checkout?: string | undefined;

  /** Apache Kafka: the JVM options. Default: `quickJvm`. */
  readonly java?: string[] | undefined;
  /** Apache Kafka: uses `controller.quorum.voters`, as releases before 3.9 and directories with kraft.version 0 need. */
  readonly hasStaticVoters?: boolean | undefined;
  /** Apache Kafka: the ID with which empty directories are formatted. */
  readonly clusterId?: string | undefined;
}

/** Settings that require HTTP authentication. They define the user `alice` with the password `secret`. */
export const loginSettings = [
  'listener.name.http.sasl.enabled.mechanisms=PLAIN',
  'listener.name.http.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
];

/** If set, Samsa examines its clients, and its findings are appended to this file. */
const { COMPAT_FINDINGS } = process.env;

/** Starts a broker. After `kill()` or `stop()`, `start()` restarts it on the same ports and data. */
export async function startBroker(options?: BrokerOptions): Promise<Broker> {
  const broker = await Broker.create(options);
  try {
    await broker.start();
  } catch (error) {
    await broker.end();
    throw error;
  }
  return broker;
}

export class Broker extends BrokerProcess {
  readonly port: number;
  readonly address: string;
  /** Only Apache Kafka listens here, unless `settings` give Samsa a controller listener. */
  readonly controllerAddress: string;
  /** The base URL of the HTTP listener, with the option `http`. */
  readonly url: string;
  readonly logDirs: readonly string[];
  /** The first log directory. */
  readonly data: string;
  /** The option `settings`. A change takes effect at the next start. */
  settings: readonly string[];
  readonly #options: BrokerOptions;
  readonly #controllerPort: number;
  readonly #saveFindings: () => void;

  /** Reserves the ports and the directory of a broker, without starting it. */
  static async create(options: BrokerOptions = {}): Promise<Broker> {
    return new Broker(options, options.port ?? (await freePort()), await freePort(), await freePort());
  }

  private constructor(options: BrokerOptions, port: number, controllerPort: number, httpPort: number) {
    super(options.kind ?? 'samsa', temporaryDirectory('broker', options.under));
    this.port = port;
    this.address = `127.0.0.1:${port}`;
    this.controllerAddress = `127.0.0.1:${controllerPort}`;
    this.url = `http://127.0.0.1:${httpPort}`;
    this.logDirs = options.logDirs ?? [join(this.home, 'data')];
    this.data = this.logDirs[0]!;
    this.settings = options.settings ?? [];
    this.env = options.env ?? {};
    this.startTimeoutMs = options.startTimeoutMs ?? this.startTimeoutMs;
    this.stopTimeoutMs = options.stopTimeoutMs ?? this.stopTimeoutMs;
    this.#options = options;
    this.#controllerPort = controllerPort;
    this.#saveFindings = onExit(() => {
      if (COMPAT_FINDINGS === undefined || this.log === '') return;
      appendFileSync(COMPAT_FINDINGS, this.log.match(/^\{.*"samsa\.findings".*\n/gm)?.join('') ?? '');
    });
  }

  override async start(): Promise<void> {
    for (const directory of this.logDirs) mkdirSync(directory, { recursive: true });
    if (this.kind !== 'samsa' || this.#options.hasPropertiesFile) this.#writeProperties();
    if (this.kind !== 'samsa') await this.#prepareKafka();
    await super.start();
    if (!this.#options.http) return;
    await this.untilReady(
      'to serve HTTP',
      async () => (await fetch(`${this.url}/ready`).catch(() => null))?.ok === true,
    );
  }

  /** Crashes the broker, and starts it again. */
  async restart(): Promise<void> {
    await this.kill();
    await this.start();
  }

  /** Like `stop()`, but also removes the log and the temporary data. */
  async close(): Promise<void> {
    try {
      await this.stop();
    } finally {
      await this.end();
      this.#saveFindings();
      removeDirectory(this.home);
    }
  }

  protected command(): Command {
    const { node = process.execPath, nodeArgs = [], checkout, java, http, hasPropertiesFile } = this.#options;
    if (this.kind !== 'samsa') return [...kafkaCommand(this.kind, 'kafka.Kafka', java), this.properties];
    const settings = [
      ...(hasPropertiesFile ? [] : this.#commonSettings(this.#listeners)),
      ...(http ? [`http.listeners=${this.url}`] : []),
      ...(hasPropertiesFile ? [] : this.settings),
      ...(COMPAT_FINDINGS === undefined ? [] : ['samsa.diagnostics=full']),
    ];
    const file = hasPropertiesFile ? [this.properties] : [];
    const flags = settings.flatMap((setting) => ['--set', setting]);
    const mode = this.#options.isTestMode ? ['--test'] : [];
    if (this.#options.kafkaVersion !== undefined) mode.push('--kafka-version', this.#options.kafkaVersion);
    return [node, ...nodeArgs, samsaScript(checkout), 'start', ...mode, ...file, ...flags];
  }

  get #listeners(): Listener[] {
    return [{ name: 'PLAINTEXT', port: this.port, protocol: 'PLAINTEXT' }, ...(this.#options.listeners ?? [])];
  }

  #commonSettings(listeners: Listener[]): string[] {
    const protocols = `listener.security.protocol.map=${listeners.map(({ name, protocol }) => `${name}:${protocol}`)}`;
    return [
      `listeners=${endpointsOf(listeners)}`,
      ...(listeners.length > 1 ? [protocols] : []),
      `log.dirs=${this.logDirs}`,
      // The test records have timestamps from 2023, so retention would delete them during a run.
      'log.retention.ms=-1',
    ];
  }

  #writeProperties(): void {
    const { hasStaticVoters = false } = this.#options;
    const controller: Listener = { name: 'CONTROLLER', port: this.#controllerPort, protocol: 'PLAINTEXT' };
    const listeners = this.#listeners.toSpliced(1, 0, controller);
    // Before Apache Kafka 3.9, the controller listener must not appear in `advertised.listeners`.
    const advertised = this.kind.startsWith('kafka-3') && hasStaticVoters ? this.#listeners : listeners;
    const lines = [
      ...this.#commonSettings(listeners),
      'process.roles=broker,controller',
      'node.id=1',
      quorumSetting(controller.port, hasStaticVoters),
      `advertised.listeners=${endpointsOf(advertised)}`,
      'controller.listener.names=CONTROLLER',
      'offsets.topic.replication.factor=1',
      'transaction.state.log.replication.factor=1',
      'transaction.state.log.min.isr=1',
      'share.coordinator.state.topic.replication.factor=1',
      'share.coordinator.state.topic.min.isr=1',
      'group.initial.rebalance.delay.ms=0',
      ...this.settings,
    ];
    writeFileSync(this.properties, `${lines.join('\n')}\n`);
  }

  /** Formats the directories, which Samsa does by itself. */
  async #prepareKafka(): Promise<void> {
    const { hasStaticVoters = false, clusterId = randomId(), java } = this.#options;
    if (java === undefined) archiveClasses();
    if (existsSync(join(this.data, 'meta.properties'))) return;
    const format = ['format', ...(hasStaticVoters ? [] : ['--standalone']), `--cluster-id=${clusterId}`];
    await outputOf([...kafkaCommand(this.kind, 'kafka.tools.StorageTool'), ...format, '-c', this.properties]);
  }
}

/** The quorum setting for a single-node quorum with node ID 1. */
export function quorumSetting(controllerPort: number, hasStaticVoters = false): string {
  return hasStaticVoters
    ? `controller.quorum.voters=1@127.0.0.1:${controllerPort}`
    : `controller.quorum.bootstrap.servers=127.0.0.1:${controllerPort}`;
}

function endpointsOf(listeners: Listener[]): string {
  return listeners.map(({ name, host = '127.0.0.1', port }) => `${name}://${host}:${port}`).join(',');
}
