/**
 * Assembles and starts a broker. Order of a start: bind the sockets, so that port 0 is known; open the metadata log and
 * the logs; replicas follow the image; register and unfence the broker; answer requests. Requests that arrive earlier
 * wait in order.
 */

import type { LocalClient } from '../../client/local/local-client.ts';
import type { Scheduler } from '../../common/async/scheduler.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { MetricFamily } from '../../common/metrics/metric-family.ts';
import type { BoundListener } from '../../common/net/connection.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LoggerLevels } from '../../common/platform/logging/logger-levels.ts';
import type { Tracing } from '../../common/platform/tracing.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import { hasRemoteStorage } from '../config/tiered-storage.ts';
import type { ListenerConfigChanges } from '../handlers/context.ts';
import { excerptsBy } from '../log/excerpt.ts';
import { resetMetadata } from '../metadata/control/reset-control.ts';
import type { Endpoint } from '../metadata/image/image.ts';
import { FetchMemory } from '../replication/fetch-memory.ts';
import { FetchSessionCache } from '../replication/fetch-session.ts';
import { ParkedRequests } from '../replication/parked-requests.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { Quotas } from '../security/quotas/quotas.ts';
import type { MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import { watchAutoBalance } from './balancing/watch.ts';
import { BrokerMetadata } from './broker-metadata.ts';
import type { CertificateExpiry } from './certificate-expiry.ts';
import { type ConfigFollower, ConfigFollowers } from './config/config-followers.ts';
import type { ConfigView } from './config/config-view.ts';
import { remoteMetadataTopic } from './config/coordinator-topics.ts';
import { idleWarnings } from './config/idle-warnings.ts';
import { advertisedEndpoints } from './config/listeners.ts';
import { connectionLimits } from './config/settings.ts';
import { brokerDiskProblems } from './disk-problems.ts';
import { type LocalClientOptions, LocalClients } from './local-clients.ts';
import { type Activity, watchActivity } from './metrics/activity.ts';
import { ClientMetrics } from './metrics/client-metrics.ts';
import { openCoordinators } from './open-coordinators.ts';
import { brokerLife } from './open-metadata.ts';
import { type NodeOptions, openNode, STOP_GRACE_MS } from './open-node.ts';
import { openShares } from './open-shares.ts';
import { openStorage } from './open-storage.ts';
import { followMetadata, openTier, type TierFactory, tierProblems } from './open-tier.ts';
import { BrokerClient } from './peers/broker-client.ts';
import { ProducerIds } from './producer-ids.ts';
import { openFetchers } from './replica-fetchers.ts';
import type { AuditLog } from './requests/audit-log.ts';
import { DeferredDispatcher } from './requests/deferred-dispatcher.ts';
import type { Interceptor } from './requests/dispatcher.ts';
import { brokerApis } from './requests/node-apis.ts';
import { RunningParts } from './running-parts.ts';
import { TopicCreation } from './topic-creation.ts';

export interface BrokerOptions extends NodeOptions {
  /** Called for every client request before it is served, for faults in tests. */
  readonly intercept?: Interceptor | undefined;
  /** Receives spans from clients in this process. */
  readonly tracing?: Tracing | undefined;
  /** For simulations, which have their own store, and cannot wait for a module to load. */
  readonly makeTier?: TierFactory | undefined;
}

/** What the methods of a running broker need. */
interface Internals {
  readonly view: ConfigView;
  readonly loggers: LoggerLevels;
  readonly localClients: LocalClients;
  readonly changes: Set<() => void>;
  readonly configFollowers: ConfigFollowers;
  readonly reset: () => Promise<string[]>;
  readonly observe: () => Promise<MetricFamily[]>;
  readonly problems: () => string[];
  readonly watchActivity: () => Activity;
  readonly stop: () => Promise<void>;
}

export class Broker {
  /** Milliseconds from `start` until requests are answered. */
  readonly readyMs: number;
  readonly boundListeners: readonly BoundListener[];
  /** The addresses for clients. Clients use the first one. */
  readonly advertisedListeners: readonly Endpoint[];
  readonly clusterId: string;
  /** Where logins look up SCRAM users and delegation tokens. */
  readonly credentials: MetadataCredentialsOptions;
  /** Null if ACLs are not enforced. */
  readonly authorizer: Authorizer | null;
  readonly audit: Pick<AuditLog, 'refusedRoute'> | null;
  readonly quotas: Pick<Quotas, 'usage' | 'connectionThrottleMs'>;
  readonly certificates: Pick<CertificateExpiry, 'track'>;
  /** The partitions on this broker. */
  readonly replicas: ReplicaManager;
  readonly scheduler: Scheduler;
  readonly executor: Executor;
  readonly sandbox: Sandbox;
  readonly #parts: Internals;

  private constructor(
    about: Pick<
      Broker,
      | 'readyMs'
      | 'boundListeners'
      | 'advertisedListeners'
      | 'clusterId'
      | 'credentials'
      | 'authorizer'
      | 'audit'
      | 'quotas'
      | 'certificates'
      | 'replicas'
      | 'scheduler'
      | 'executor'
      | 'sandbox'
    >,
    parts: Internals,
  ) {
    this.readyMs = about.readyMs;
    this.boundListeners = about.boundListeners;
    this.advertisedListeners = about.advertisedListeners;
    this.clusterId = about.clusterId;
    this.credentials = about.credentials;
    this.authorizer = about.authorizer;
    this.audit = about.audit;
    this.quotas = about.quotas;
    this.certificates = about.certificates;
    this.replicas = about.replicas;
    this.scheduler = about.scheduler;
    this.executor = about.executor;
    this.sandbox = about.sandbox;
    this.#parts = parts;
  }

  /** Rejects with a helpful message if a directory belongs to another cluster, a port is in use, and so on. */
  static start({ intercept, tracing, makeTier, ...options }: BrokerOptions): Promise<Broker> {
    return RunningParts.start(options.logger, async (running) => {
      if (!options.config.roles.broker) throw new ConfigError('process.roles must include broker here.');
      const opened = await openNode(options, running);
      const {
        ports,
        parts: node,
        channel,
        sockets,
        boundListeners,
        clientDispatcher,
        controllers,
        unlessAborted,
      } = opened;
      const { startedMs, tls, stats, loopWatch, credentials, authorizer, failedDirs } = opened;
      const { config, view, loggers, clock, random, network, executor } = ports;
      const { metadata } = node;
      const life = brokerLife(ports, metadata, channel);
      const opening = openStorage(ports, { metadata, channel, life }, failedDirs, running);
      const { logDirs, onlineDirs, ...storage } = await opening;
      const { replicas, moves, logs } = storage;

      const parked = new ParkedRequests(clock);
      const changes = new Set<() => void>();
      const changed = (): void => {
        for (const callback of changes) callback();
      };
      replicas.onPartitionChange(({ name }) => {
        parked.checkAndComplete(name);
        changed();
      });
      const producerIds = new ProducerIds(channel, config.nodeId, () => life.epoch);
      const ownDispatcher = new DeferredDispatcher();
      const brokerClient = new BrokerClient(
        ports,
        () => metadata.image(),
        (...request) => ownDispatcher.dispatch(...request),
      );
      running.add('connections to brokers', () => brokerClient.close());
      const coordinating = openCoordinators(ports, metadata, replicas, {
        brokerClient,
        producerIds,
        createInternalTopic: (name): Promise<void> => parts.topics.ensureInternal(name),
      });
      const { coordinators, stopAskingCoordinators } = coordinating;
      const configFollowers = new ConfigFollowers();
      if (tls !== null) {
        configFollowers.add({
          check: (settings) => tls.validate(settings),
          altered: (settings) => void tls.reload(settings, (listener, changed) => sockets.updateTls(listener, changed)),
        });
      }
      const warnOfIdle = idleWarnings(loggers.named('samsa.broker'));
      const brokerMetadata = new BrokerMetadata({
        replicas,
        coordinators,
        nodeId: config.nodeId,
        onBrokerConfigs: () => {
          sockets.updateLimits(connectionLimits(view.current()));
          configFollowers.altered(view.current().settings);
          void ports.nodeConnections.reload();
          warnOfIdle(view.alteredKeys());
        },
        onTopicConfigs: (topics) => {
          for (const { name: topic, partitions } of topics) {
            const config = view.logConfig(topic);
            for (const partition of partitions.keys()) logs.get({ topic, partition })?.updateConfig(config);
          }
        },
      });

      const topics = new TopicCreation({
        clock,
        coordinators,
        controller: channel,
        otherTopics: hasRemoteStorage(config) ? [remoteMetadataTopic(config)] : [],
        logger: loggers.named('samsa.broker'),
        image: () => metadata.image(),
        applied: (isAwaited) => metadata.applied(isAwaited),
      });
      const fetchMemory = new FetchMemory(config.samsaFetchMaxInFlightBytes);
      const shares = openShares(ports, {
        image: () => metadata.image(),
        persister: coordinating.persister,
        replicas,
        brokerClient,
        topics,
        parked,
        fetchMemory,
      });
      const ofTier = { metadata, channel, brokerClient, topics, replicas, parked, fetchMemory };
      const tier = await openTier(ports, ofTier, makeTier);
      if (tier !== null) running.add('tiered storage', () => tier.close());
      const parts = {
        ...node,
        ...storage,
        ...coordinating,
        channel,
        parked,
        producerIds,
        authorizer: authorizer(() => metadata.image()),
        checkListenerConfigs: (changes: ListenerConfigChanges) => configFollowers.check(view.settingsAfter(changes)),
        fetchMemory,
        fetchSessions: new FetchSessionCache({ slots: config.maxIncrementalFetchSessionCacheSlots, clock, random }),
        clientMetrics: new ClientMetrics({
          clock,
          random,
          image: () => metadata.image(),
          maxBytes: config.telemetryMaxBytes,
          logger: loggers.named('samsa.broker'),
        }),
        topics,
        shares,
      };
      const brokers = await brokerApis(parts, { stats, tls, credentials }, intercept);

      const advertisedListeners = advertisedEndpoints(config, boundListeners);
      const identity = {
        endpoints: advertisedListeners,
        rack: config.brokerRack,
        logDirs: onlineDirs,
        haveLostRecords: logs.haveLostRecords,
      };
      running.add('registration', () => life.shutDown());
      await unlessAborted(life.register(identity));
      // Only now does the metadata say that this broker leads nothing. Before, it would write in a leader epoch of its
      // previous run, whose records other replicas may have.
      running.add('coordinators', () => {
        for (const { coordinator } of coordinators.all) coordinator.shutdown();
      });
      running.add('share partitions', () => shares.stop());
      await metadata.addListener(async (image, delta) => {
        await brokerMetadata.apply(image, delta);
        followMetadata(tier, delta, ports);
        changed();
      });
      const fetchers = openFetchers(ports, { brokerClient, replicas, life });
      running.add('fetchers', () => fetchers.close());
      configFollowers.add({ check: async () => {}, altered: () => fetchers.resize() });
      const localClients = new LocalClients({
        serve: brokers.serveKnown,
        config,
        advertisedListeners,
        clock,
        random,
        network,
        tracing,
        excerpt: excerptsBy(executor),
        scheduler: ports.scheduler,
        brokerClient,
      });
      running.add('clients', () => {
        const names = boundListeners.flatMap(({ name }) =>
          config.controllerListenerNames.includes(name) ? [] : [name],
        );
        const stopped = Promise.all([
          sockets.stop(clientDispatcher.isReady ? STOP_GRACE_MS : 0, names),
          localClients.close(),
        ]);
        // Waiting requests are answered now. Running ones are completed by their handlers.
        parked.close();
        for (const { coordinator } of coordinators.all) coordinator.sendWaitersAway();
        stopAskingCoordinators();
        return stopped;
      });
      // Other brokers must learn who leads instead of this one, and confirm it. Until then clients are answered, and until
      // this broker has left the ISR of a partition, its leader waits for what is fetched here. Alone, this broker leads
      // until the last answer.
      running.add('leadership of partitions', async () => {
        fetchers.leave();
        metadata.quorum.leave();
        const others = [...metadata.image().brokers.values()].filter(({ id }) => id !== config.nodeId);
        if (others.some(({ fenced }) => !fenced)) await life.shutDown();
      });
      await unlessAborted(life.unfence());
      logDirs.registered();
      moves.resume();
      tier?.start();
      clientDispatcher.start(brokers.serve);
      ownDispatcher.start(brokers.serveBroker);
      await watchAutoBalance(ports, metadata, configFollowers, running);
      const readyMs = clock.monotonic() - startedMs;
      return new Broker(
        {
          readyMs,
          boundListeners,
          advertisedListeners,
          clusterId: metadata.clusterId,
          credentials,
          replicas,
          scheduler: node.scheduler,
          executor,
          sandbox: ports.sandbox,
          authorizer: parts.authorizer,
          audit: parts.audit,
          quotas: node.quotas,
          certificates: node.certificates,
        },
        {
          view,
          loggers,
          localClients,
          changes,
          configFollowers,
          reset: async () => {
            loggers.reset();
            parts.clientMetrics.reset();
            const topics = await metadata.controller.write((state, ports) => resetMetadata(state, ports.config));
            await metadata.caughtUp();
            node.quotas.reset();
            localClients.throttles.clear();
            return topics;
          },
          observe: async () => {
            const { brokerMetrics } = await import('./metrics/broker-metrics.ts');
            const logins = [...controllers.logins, ...brokers.logins];
            const loopHolds = loopWatch?.holds ?? new Map();
            return brokerMetrics({
              ...parts,
              tier,
              stats,
              loopHolds,
              sockets,
              logins,
              slices: node.scheduler.slices(),
            });
          },
          problems: () => [...brokerDiskProblems(ports.rooms, logs), ...tierProblems(tier, replicas)],
          watchActivity: () => watchActivity(stats, replicas),
          stop: () => running.stop(),
        },
      );
    });
  }

  /**
   * Opens a client without a socket. Its requests are served like those of the listener. It closes with the broker;
   * close it earlier if you open many.
   */
  localClient(options: LocalClientOptions = {}): LocalClient {
    return this.#parts.localClients.open(options);
  }

  /** A logger for code around the broker. Its level can be changed like those of the broker's own loggers. */
  loggerNamed(name: string): Logger {
    return this.#parts.loggers.named(name);
  }

  /**
   * Removes everything that clients have created since the directory was formatted: topics, groups and offsets,
   * configs, quotas, SCRAM users, ACLs, delegation tokens, log levels and pushed metrics. Connections and feature
   * levels stay. Resolves with the names of the removed topics.
   */
  reset(): Promise<string[]> {
    return this.#parts.reset();
  }

  /** Calls back whenever a partition or the metadata has changed. Returns a function that stops this. */
  onChange(callback: () => void): () => void {
    this.#parts.changes.add(callback);
    return () => void this.#parts.changes.delete(callback);
  }

  /** The broker's current settings. */
  get settings(): Settings {
    return this.#parts.view.current().settings;
  }

  /** Informs `follower` of changes to the broker's configs. Returns a function that stops this. */
  onConfigs(follower: ConfigFollower): () => void {
    return this.#parts.configFollowers.add(follower);
  }

  /** The broker's metrics for Prometheus. Requests are timed from the first call on. */
  metrics(): Promise<MetricFamily[]> {
    return this.#parts.observe();
  }

  /** What keeps the broker from a part of its work, and what to do. */
  problems(): string[] {
    return this.#parts.problems();
  }

  /** Counters for a history. Requests are timed from the first call on. */
  watchActivity(): Activity {
    return this.#parts.watchActivity();
  }

  /** Lets other brokers read a text with DescribeConfigs, by naming the key. At most 32,767 bytes. */
  report(key: string, read: () => string): void {
    this.#parts.view.report(key, read);
  }

  /** Completes accepted requests, gives up leadership, flushes and closes everything. May be called repeatedly. */
  stop(): Promise<void> {
    return this.#parts.stop();
  }
}
