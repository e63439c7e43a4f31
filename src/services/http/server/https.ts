/** This module is loaded only if an HTTPS listener is configured. */

import type { ServerOptions } from 'node:https';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { NodeFacade, ServiceConfig } from '../../../broker/node/facade.ts';
import { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { Mutex } from '../../../common/async/mutex.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { listenerPrefix } from '../../../common/config/listener-values.ts';
import type { Settings } from '../../../common/config/settings.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { distrustOf, type ListenerTls, serverOptions } from '../../../common/platform/network/tls-front.ts';
import { subjectName } from '../../../common/security/distinguished-name.ts';
import { ANONYMOUS, type Principal } from '../../../common/security/principal.ts';
import { checkValidity } from '../../../common/security/renewal.ts';
import { listenerTls, principalMapper, warnOfOldCertificates } from '../../../common/security/server-tls.ts';
import { type SslConfig, sslConfig } from '../../../common/security/ssl-config.ts';
import type { SslPrincipalMapper } from '../../../common/security/ssl-principal-mapper.ts';

const NAME = 'https';
/** How often refused files are loaded again, since their certificate may have become valid. */
const RETRY_MS = 30_000;

export interface HttpsOptions {
  readonly config: ServiceConfig;
  readonly broker: Pick<NodeFacade, 'settings' | 'addReconfigurable' | 'trackCertificate'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Properties that Node adds to a socket after the handshake. */
type Secured = FastifyRequest['socket'] &
  Parameters<typeof distrustOf>[0] & { getPeerX509Certificate(): { readonly raw: Buffer } | undefined };

/**
 * Provides TLS for `https://` listeners, configured by `listener.name.https.ssl.*` or `ssl.*`. Certificates are read at
 * startup and whenever a config or a file changes.
 */
export class Https {
  readonly #options: HttpsOptions;
  readonly #mapper: SslPrincipalMapper;
  readonly #principals = new WeakMap<FastifyRequest['socket'], Principal>();
  #current: ListenerTls;
  /** Why the last reload failed, if it did. */
  #refusal: string | undefined;
  readonly #reloads = new Mutex();

  private constructor(options: HttpsOptions, mapper: SslPrincipalMapper, tls: ListenerTls) {
    this.#options = options;
    this.#mapper = mapper;
    this.#current = tls;
  }

  /** Loads the TLS settings of the HTTPS listeners. Rejects with `ConfigError` if they are invalid. */
  static async load(options: HttpsOptions): Promise<Https> {
    const ssl = httpsConfig(options.broker.settings(), options.config);
    const tls = await listenerTls(NAME, ssl);
    warnOfOldCertificates(options.logger, NAME, tls);
    options.broker.trackCertificate(NAME, tls.cert);
    return new Https(options, principalMapper(ssl), tls);
  }

  get serverOptions(): ServerOptions {
    return serverOptions(this.#current);
  }

  /** The principal from the client certificate; undefined if there is no certificate. */
  principalOf(socket: FastifyRequest['socket']): Principal | undefined {
    return this.#principals.get(socket);
  }

  /**
   * Sets up the server to derive a principal from each connection's client certificate. Must be called before the server
   * starts listening.
   */
  watch(server: FastifyInstance['server']): void {
    if (this.#current.clientAuth === 'none') return;
    server.on('secureConnection', (socket: Secured) => {
      const certificate = socket.getPeerX509Certificate()?.raw;
      if (certificate === undefined) return;
      try {
        const distrust = distrustOf(socket, this.#current);
        if (distrust !== undefined) throw new Error(`it is not trusted: ${distrust}`);
        this.#principals.set(socket, { ...ANONYMOUS, name: this.#mapper.principalOf(subjectName(certificate)) });
      } catch (err) {
        this.#options.logger.warn({ err }, 'closed an HTTPS connection because the client certificate was rejected');
        socket.destroy();
      }
    });
  }

  /**
   * Reloads the servers' certificate after each change, until the returned function is called. A config change
   * that specifies an invalid certificate is rejected. If a certificate file becomes invalid later, the previous
   * certificate stays in use.
   */
  follow(servers: readonly FastifyInstance['server'][]): () => void {
    const { broker, clock, logger } = this.#options;
    const retries = new BackgroundTasks(clock, logger);
    retries.every(RETRY_MS, 'the reload of the HTTPS certificate', async () => {
      if (this.#refusal !== undefined) await this.#reloads.run(() => this.#reload(broker.settings(), servers));
    });
    const unsubscribe = broker.addReconfigurable({
      validateReconfiguration: async (settings) => {
        try {
          await this.#changed(settings);
          // A change to `ssl.client.auth` takes effect only after a restart, so check now that the broker will be able
          // to start with it.
          await listenerTls(NAME, httpsConfig(settings, this.#options.config));
        } catch (cause) {
          if (!(cause instanceof ConfigError)) throw cause;
          throw new KafkaError('INVALID_REQUEST', cause.message, { cause });
        }
      },
      reconfigure: (settings) => {
        void this.#reloads.run(() => this.#reload(settings, servers));
      },
    });
    return () => {
      retries.stop();
      unsubscribe();
    };
  }

  /** Loads the new TLS settings but keeps the current `ssl.client.auth`, which a running server cannot change. */
  async #changed(settings: Settings): Promise<ListenerTls> {
    const { config, clock } = this.#options;
    const tls = await listenerTls(NAME, { ...httpsConfig(settings, config), clientAuth: this.#current.clientAuth });
    checkValidity(this.#current.cert, tls.cert, clock.now());
    return tls;
  }

  async #reload(settings: Settings, servers: readonly FastifyInstance['server'][]): Promise<void> {
    const { logger } = this.#options;
    try {
      const tls = await this.#changed(settings);
      this.#refusal = undefined;
      if (JSON.stringify(tls) === JSON.stringify(this.#current)) return;
      this.#current = tls;
      this.#options.broker.trackCertificate(NAME, tls.cert);
      for (const server of servers) {
        if ('setSecureContext' in server && typeof server.setSecureContext === 'function') {
          server.setSecureContext(this.serverOptions);
        }
      }
      logger.info({}, 'reloaded the HTTPS certificate');
    } catch (err) {
      if (this.#refusal === String(err)) return;
      this.#refusal = String(err);
      logger.warn({ err }, 'the new HTTPS certificate is invalid; keeping the previous one');
    }
  }
}

function httpsConfig(settings: Settings, { httpAuthentication: asked }: ServiceConfig): SslConfig {
  const prefix = listenerPrefix(NAME);
  const isNamed = [...settings.originals.keys()].some((key) => key.startsWith(prefix));
  const ssl = sslConfig(settings, isNamed ? NAME : null);
  // When password authentication is enabled, client certificates are requested only if `ssl.client.auth` is set with
  // the listener prefix, as on Kafka's SASL listeners.
  const isAlone = asked === null || asked.acceptsCertificates;
  return isAlone || settings.originals.has(`${prefix}ssl.client.auth`) ? ssl : { ...ssl, clientAuth: 'none' };
}
