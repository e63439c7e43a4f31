/**
 * A cluster of real processes. Each node runs Samsa or Apache Kafka on its own address, keeps its data when it exits,
 * and can be killed, stopped, paused and restarted. A node is specified as a kind with an optional role, such as
 * `samsa`, `kafka:broker` or `samsa:controller`. A node without a role is both broker and controller. The kind
 * `kafka-4.3.1` selects that earlier release of Apache Kafka.
 */
import { execFile, spawn } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../../scripts/bootstrap.mjs';
import { startToolbox } from '../comparison/tools/toolbox.mjs';
import { respondsToApiVersions } from './broker.mjs';
import { archiveClasses, quickJvm } from './jvm.mjs';
import { until } from './scenarios.mjs';
import { earlierClassPath, folder, javaClassPath } from './tools.mjs';

const startLimitMs = 120_000;
const stopLimitMs = 60_000;
const [clientPort, controllerPort] = [9092, 9093];
const inMemory = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
const timedLog = `-Dlog4j2.configurationFile=${folder('cluster', 'log4j2.properties')}`;

export class Cluster {
  nodes = [];
  clusterId = newId();
  #tools;
  #ownTools;
  #java;
  #samsa;
  #settings;
  #hasStaticVoters;
  #release;
  #knownAhead;
  #network;
  #dataOf;
  /** The directory that contains the nodes' data, configuration files and logs. */
  folder;

  /**
   * @param tools a toolbox for formatting Apache Kafka directories. By default the cluster starts its own
   * @param settings `key=value` settings for every node, or functions that return a node's own
   * @param hasStaticVoters uses a static quorum (`controller.quorum.voters`)
   * @param release the Apache Kafka release whose feature levels the cluster uses. Default: the latest
   * @param knownAhead the number of future nodes to include in the bootstrap addresses, as before a migration
   * @param java JVM options for Apache Kafka
   * @param checkout the checkout whose build the Samsa nodes run
   * @param under parent of the cluster's temporary folder
   * @param network assigns node addresses and isolates nodes; see support/namespaces.mjs for an alternative
   * @param dataOf returns the log directory for a node ID. By default it is in the cluster's folder
   */
  constructor({
    tools,
    settings = [],
    hasStaticVoters = false,
    release,
    knownAhead = 0,
    java = quickJvm,
    checkout = root,
    under = inMemory,
    network = loopback(),
    dataOf = (id) => join(this.folder, `${id}`, 'data'),
  } = {}) {
    this.folder = mkdtempSync(join(under, 'cluster-'));
    process.once('exit', this.#abandon);
    // Handle these signals explicitly, because by default Node terminates on them without emitting the `exit` event
    // that triggers cleanup.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
      if (process.listenerCount(signal) === 0) process.once(signal, () => process.exit(1));
    }
    this.#knownAhead = knownAhead;
    this.#java = java;
    this.#samsa = resolve(checkout, 'dist', 'cli', 'main.js');
    this.#tools = tools;
    this.#settings = settings;
    this.#hasStaticVoters = hasStaticVoters;
    this.#release = release;
    this.#network = network;
    this.#dataOf = dataOf;
  }

  /** Formats and starts the cluster's initial nodes concurrently. */
  async start(...descriptions) {
    // The JVM class data archive cuts Apache Kafka's startup CPU time to a quarter, which matters when several nodes
    // start together.
    if (descriptions.some((each) => each.startsWith('kafka'))) archiveClasses();
    for (const description of descriptions) this.#place(description);
    const voters = this.#controllers.map((node) => `${node.id}@${node.controllerAddress}:${newId()}`);
    const quorum = this.#hasStaticVoters ? [] : ['--initial-controllers', voters.join(',')];
    for (const node of this.nodes) await this.#format(node, node.isController ? quorum : []);
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  /** Starts one more node. A controller is an observer until it is added to the voters. */
  async add(description) {
    const node = this.#place(description);
    await this.#format(node, node.isController ? ['--no-initial-controllers'] : []);
    await node.start();
    return node;
  }

  /**
   * Restarts a killed node with an empty data directory. Samsa formats the directory automatically, but for Apache
   * Kafka it must be formatted before the node starts.
   */
  async replaceDisk(node) {
    rmSync(node.data, { recursive: true });
    if (node.kind !== 'samsa') await this.#format(node, node.isController ? ['--no-initial-controllers'] : []);
    await node.start();
  }

  /** The addresses of all brokers, for clients. */
  get address() {
    const brokers = this.nodes.filter(({ isBroker }) => isBroker).map(({ address }) => address);
    return [...brokers, ...this.#ahead(clientPort)].join(',');
  }

  #ahead(port) {
    return Array.from(
      { length: this.#knownAhead },
      (_, at) => `${this.#network.host(this.nodes.length + at + 1)}:${port}`,
    );
  }

  node(id) {
    return this.nodes.find((node) => node.id === id);
  }

  /** Kills the remaining nodes, and removes the data. */
  async end() {
    await Promise.all(this.nodes.map((node) => node.end()));
    process.off('exit', this.#abandon);
    this.#abandon();
  }

  /** Synchronous cleanup on process exit. */
  #abandon = () => {
    for (const node of this.nodes) node.end();
    this.#ownTools?.end();
    this.#network.end();
    rmSync(this.folder, { recursive: true, force: true });
  };

  get #controllers() {
    return this.nodes.filter(({ isController }) => isController);
  }

  #place(description) {
    const [kind, role] = description.split(':');
    const id = this.nodes.length + 1;
    const home = join(this.folder, `${id}`);
    mkdirSync(home);
    const node = new Node({
      id,
      kind,
      roles: role ?? 'broker,controller',
      home,
      data: this.#dataOf(id),
      java: this.#java,
      samsa: this.#samsa,
      network: this.#network,
    });
    this.nodes.push(node);
    return node;
  }

  /** Writes a node's configuration with the current controllers, and formats its directory. */
  async #format(node, quorum) {
    const voters = this.#hasStaticVoters
      ? `controller.quorum.voters=${this.#controllers.map(({ id, controllerAddress }) => `${id}@${controllerAddress}`)}`
      : `controller.quorum.bootstrap.servers=${[...this.#controllers.map((each) => each.controllerAddress), ...this.#ahead(controllerPort)]}`;
    const more = this.#settings.flatMap((each) => (typeof each === 'function' ? each(node) : each));
    writeFileSync(node.properties, `${[...node.settings, voters, ...more].join('\n')}\n`);
    const release = this.#release === undefined ? [] : ['--release-version', this.#release];
    const args = ['format', `--cluster-id=${this.clusterId}`, ...quorum, ...release];
    if (node.kind !== 'kafka') {
      const [program, ...before] = node.kind === 'samsa' ? [process.execPath, this.#samsa] : storageTool(node.kind);
      await promisify(execFile)(program, [...before, ...args, '--config', node.properties]);
      return;
    }
    this.#ownTools ??= this.#tools === undefined ? startToolbox({}) : undefined;
    const tools = this.#tools ?? this.#ownTools;
    const { code, out, err } = await tools.run(`kafka-storage ${args.join(' ')} --config ${node.properties}`, {
      isPrivate: true,
    });
    if (code !== 0) throw new Error(`node ${node.id} is not formatted: ${out}${err}`);
  }
}

class Node {
  #java;
  #samsa;
  #network;
  #child;
  #exited;
  /** Whether the process was deliberately stopped. */
  #isEnding = false;
  /** A command that runs the node's own, for example as another user. */
  prefix = [];

  constructor({ id, kind, roles, home, data, java, samsa, network }) {
    const host = network.host(id);
    this.id = id;
    this.kind = kind;
    this.roles = roles;
    this.isBroker = roles.includes('broker');
    this.isController = roles.includes('controller');
    this.address = `${host}:${clientPort}`;
    this.controllerAddress = `${host}:${controllerPort}`;
    this.data = data;
    this.properties = join(home, 'server.properties');
    this.logFile = join(home, 'log');
    this.#java = java;
    this.#samsa = samsa;
    this.#network = network;
  }

  get settings() {
    const listeners = [];
    if (this.isBroker) listeners.push(`PLAINTEXT://${this.address}`);
    if (this.isController) listeners.push(`CONTROLLER://${this.controllerAddress}`);
    return [
      `process.roles=${this.roles}`,
      `node.id=${this.id}`,
      `listeners=${listeners}`,
      'controller.listener.names=CONTROLLER',
      'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
      `log.dirs=${this.data}`,
      'log.retention.ms=-1',
      'group.initial.rebalance.delay.ms=0',
    ];
  }

  get pid() {
    return this.#child.pid;
  }

  get isRunning() {
    return this.#child !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** The node's log output across all restarts. */
  get log() {
    return existsSync(this.logFile) ? readFileSync(this.logFile, 'utf8') : '';
  }

  /**
   * Starts the node and resolves once it responds to requests. An Apache Kafka broker responds only after it has joined
   * the cluster.
   */
  async start() {
    this.launch();
    const [host, port] = (this.isBroker ? this.address : this.controllerAddress).split(':');
    await until(
      `node ${this.id} (${this.kind}) to respond`,
      async () => {
        this.expectRunning();
        return respondsToApiVersions(Number(port), host);
      },
      startLimitMs,
    );
  }

  /** Starts the process without waiting for it. */
  launch() {
    const command =
      this.kind === 'samsa'
        ? [process.execPath, this.#samsa, 'start', this.properties]
        : ['java', ...this.#java, timedLog, '-cp', classPathOf(this.kind), 'kafka.Kafka', this.properties];
    const [program, ...args] = this.#network.command(this.id, [...this.prefix, ...command]);
    const log = openSync(this.logFile, 'a');
    this.#child = spawn(program, args, { stdio: ['ignore', log, log] });
    closeSync(log);
    this.#isEnding = false;
    this.#exited = new Promise((resolve) => this.#child.once('exit', resolve));
  }

  /** Throws if the process has exited unexpectedly. */
  expectRunning() {
    if (this.isRunning || this.#isEnding) return;
    const how = this.#child.signalCode ?? `exit code ${this.#child.exitCode}`;
    throw new Error(`node ${this.id} (${this.kind}) exited unexpectedly with ${how}:\n${this.log.slice(-4000)}`);
  }

  async kill() {
    this.expectRunning();
    await this.end();
  }

  async end() {
    this.#isEnding = true;
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  /** Requests a controlled shutdown without waiting for it. */
  terminate() {
    this.expectRunning();
    this.#isEnding = true;
    this.#child.kill('SIGTERM');
  }

  /** Performs a controlled shutdown. */
  async stop() {
    this.terminate();
    const late = setTimeout(() => this.#child.kill('SIGKILL'), stopLimitMs);
    await this.#exited;
    clearTimeout(late);
    if (this.#child.signalCode === 'SIGKILL')
      throw new Error(`node ${this.id} did not stop:\n${this.log.slice(-4000)}`);
  }

  /** Silently drops everything that the node sends. */
  silence() {
    this.#network.silence(this);
  }

  restore() {
    this.#network.restore(this);
  }

  signal(signal) {
    this.#child.kill(signal);
  }
}

function storageTool(kind) {
  return ['java', ...quickJvm, '-cp', classPathOf(kind), 'kafka.tools.StorageTool'];
}

function classPathOf(kind) {
  const [, release] = kind.split('-');
  return release === undefined ? javaClassPath() : earlierClassPath(release);
}

/** Gives each node its own loopback address, so that ports never clash and a stopped node's port stays free. */
function loopback() {
  const network = `127.${randomInt(1, 255)}.${randomInt(0, 256)}`;
  return {
    host: (id) => `${network}.${id}`,
    command: (_id, command) => command,
    // Simulate an unresponsive node by pausing its process. Its connections stay open, and the kernel still accepts new
    // ones.
    silence: (node) => node.signal('SIGSTOP'),
    restore: (node) => node.signal('SIGCONT'),
    end() {},
  };
}

/**
 * Returns a random ID in Kafka's format. The ID never starts with a hyphen, so that it cannot be mistaken for a
 * command-line option.
 */
function newId() {
  for (;;) {
    const id = randomBytes(16).toString('base64url');
    if (!id.startsWith('-')) return id;
  }
}
