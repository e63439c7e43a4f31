/**
 * A broker in a separate process, with every listener type bound to loopback. Also provides the health checks that all
 * fuzz targets share.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';
import { AUDIENCE, ISSUER, signingKey } from '../../support/identity-provider.ts';
import { RawClient } from '../../support/raw-client.ts';
import { inTime, PROGRAMMING_ERROR } from '../support.ts';

/** The limit on the broker process's resident memory (see test/README.md). */
export const MEMORY_LIMIT_MIB = 1024;
export const PASSWORD = 'secret';
const COLLISION_WATCH = 'test/fuzz/broker/collision-watch.mjs';

const SETTINGS = {
  listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
  'http.listeners': 'http://127.0.0.1:0',
  'http.authentication.method': 'NONE',
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="${PASSWORD}";`,
  'sasl.oauthbearer.expected.issuer': ISSUER,
  'sasl.oauthbearer.expected.audience': AUDIENCE,
  'connection.failed.authentication.delay.ms': 0,
  'connections.max.reauth.ms': 600_000,
  'delegation.token.secret.key': PASSWORD,
  'delegation.token.max.lifetime.ms': 60_000,
  'delegation.token.expiry.check.interval.ms': 10_000,
  'ssl.keystore.type': 'PEM',
  'ssl.truststore.type': 'PEM',
  'ssl.client.auth': 'requested',
  'auto.create.topics.enable': false,
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
  'share.coordinator.state.topic.num.partitions': 2,
  // Make the state left over from a fuzzing round expire quickly, so that background tasks process it during the run.
  'group.min.session.timeout.ms': 1,
  'group.max.session.timeout.ms': 1000,
  'offsets.retention.minutes': 1,
  'offsets.retention.check.interval.ms': 10_000,
  'transactional.id.expiration.ms': 60_000,
  'transaction.remove.expired.transaction.cleanup.interval.ms': 10_000,
  'log.retention.check.interval.ms': 1000,
  'log.cleaner.backoff.ms': 1000,
  'log.segment.delete.delay.ms': 100,
};

export class BrokerProcess {
  readonly #home = mkdtempSync(join(tmpdir(), 'samsa-fuzz-'));
  readonly directory = join(this.#home, 'data');
  /** The key used to sign the tokens that the broker accepts. */
  readonly key = signingKey('fuzz');
  readonly #authority = authority();
  readonly certificate = this.#authority.issue({ CN: 'localhost' });
  /** The port of each listener, keyed by listener name. The HTTP port is stored under `http`. */
  readonly ports: Record<string, number> = {};
  /** How many times the fuzzer performed each action, for the final report. */
  readonly counts = new Map<string, number>();
  readonly #build: string;
  readonly #problems: string[] = [];
  #child: ChildProcess | undefined;
  #closed: Promise<unknown> = Promise.resolve();

  /** @param build the directory that contains `dist/` and the `COLLISION_WATCH` script */
  constructor(build: string) {
    this.#build = build;
    const { kid, publicKey } = this.key;
    const keys = [{ kid, ...publicKey.export({ format: 'jwk' }) }];
    writeFileSync(join(this.#home, 'keys.json'), JSON.stringify({ keys }));
    writeFileSync(join(this.#home, 'broker.pem'), this.certificate.key + this.certificate.cert);
    writeFileSync(join(this.#home, 'ca.pem'), this.#authority.cert);
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /** Resolves when all listeners are ready. */
  start(): Promise<void> {
    const settings = Object.entries({
      ...SETTINGS,
      'log.dirs': this.directory,
      'ssl.keystore.location': join(this.#home, 'broker.pem'),
      'ssl.truststore.location': join(this.#home, 'ca.pem'),
      'sasl.oauthbearer.jwks.endpoint.url': `file://${join(this.#home, 'keys.json')}`,
    }).flatMap((pair) => ['--set', pair.join('=')]);
    const main = join(this.#build, 'dist/cli/main.js');
    const watch = pathToFileURL(join(this.#build, COLLISION_WATCH)).href;
    const child = spawn(process.execPath, ['--import', watch, main, 'start', ...settings], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child = child;
    this.#closed = once(child, 'close');
    child.stderr.on('data', (text) => this.#problems.push(`the broker wrote to stderr: ${text}`));
    return new Promise((resolve, reject) => {
      void this.#closed.then(() => reject(new Error(`the broker did not start: ${this.#problems.join('\n')}`)));
      createInterface(child.stdout).on('line', (line) => {
        // Offline directories, failed requests and failed background tasks are all logged as errors.
        if (/^\{"level":"(error|fatal)"/.test(line) || PROGRAMMING_ERROR.test(line)) {
          const { msg, err } = JSON.parse(line);
          this.#problems.push(
            `the broker logged: ${msg.slice(0, 200)}: ${shortened(err?.stack ?? err?.message ?? '')}`,
          );
        }
        if (!line.includes('"listener')) return;
        const { msg, listener, port, listeners } = JSON.parse(line);
        if (msg === 'listening') this.ports[listener] = port;
        if (!msg.includes('HTTP API on')) return;
        this.ports.http = Number(new URL(listeners[0]).port);
        resolve();
      });
    });
  }

  async connect(listener = 'PLAINTEXT'): Promise<RawClient> {
    const client = await RawClient.connect(this.ports[listener]!);
    client.socket.setNoDelay();
    return client;
  }

  /** Sends bytes and half-closes the connection. Resolves when the broker has closed it too. */
  async exchange(listener: string, bytes: Buffer): Promise<void> {
    const socket = connect(this.ports[listener]!, '127.0.0.1').on('error', () => {});
    const closed = new Promise((resolve) => socket.on('close', resolve));
    socket.resume().end(bytes);
    await inTime(`${listener}\n${bytes.toString('hex', 0, 500)}`, closed).finally(() => socket.destroy());
  }

  /** Peak resident memory of the process. Available only on Linux; 0 elsewhere. */
  peakMiB(): number {
    const status = `/proc/${this.#child?.pid}/status`;
    if (!existsSync(status)) return 0;
    return Math.round(Number(/VmHWM:\s*(\d+)/.exec(readFileSync(status, 'utf8'))?.[1] ?? 0) / 1024);
  }

  /**
   * Returns the problems found since the last call: logged errors, excessive memory use, or a failure to respond to a
   * new client.
   */
  async problems(): Promise<string[]> {
    try {
      const client = await this.connect();
      await inTime('ApiVersions', client.request(api.apiVersions, 0, {})).finally(() => client.close());
    } catch (failure) {
      this.#problems.push(`the broker does not respond: ${failure}`);
    }
    if (this.peakMiB() > MEMORY_LIMIT_MIB) this.#problems.push(`the broker has used ${this.peakMiB()} MiB`);
    return this.#problems.splice(0);
  }

  /** Stops or kills the broker, then restarts it with the same data directory. */
  async restart(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#child?.kill(signal);
    await inTime('the stop', this.#closed);
    await this.start();
  }

  async remove(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#closed;
    rmSync(this.#home, { recursive: true, force: true });
  }
}

const shortened = (stack: string): string => stack.replace(/(.{200}).+/g, '$1…');
