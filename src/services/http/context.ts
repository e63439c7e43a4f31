import type { FastifyRequest } from 'fastify';
import type { BrokerFacade, ServiceConfig } from '../../broker/node/facade.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { SystemTopics } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { ClientExecutor } from '../../common/platform/workers/executor.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { Login } from '../../common/security/sasl-mechanism.ts';
import type { RecordCodec } from '../records/codec.ts';
import type { SchemaRegistry } from '../schema-registry/registry.ts';
import type { Idempotency } from './idempotency/idempotency.ts';
import type { MessageMemory } from './messages/message-memory.ts';
import type { OpenCounts } from './observability/http-metrics.ts';
import type { OperationRunner } from './operation-runner.ts';
import type { TransactionalIds } from './produce/transactional-ids.ts';
import type { Reservation } from './server/admission.ts';
import type { Origins } from './server/origins.ts';

export interface HttpContext {
  readonly config: ServiceConfig;
  readonly clock: Clock;
  readonly timeBudget: TimeBudget;
  readonly sandbox: Sandbox;
  readonly logger: Logger;
  readonly origins: Origins;
  readonly systemTopics: SystemTopics;
  /** Aborted on shutdown, which closes streams and completes long polls. */
  readonly stopping: AbortSignal;
  readonly open: OpenCounts;
  /** The authenticated user. Long-running requests must periodically check that the login is still valid. */
  loginOf(request: FastifyRequest): Login;
  /**
   * Identifies the client whose use of shared resources this request counts towards: the principal or, for an anonymous
   * user, the client's network.
   */
  poolClientOf(request: FastifyRequest): string;
  /**
   * The executor for the request's jobs, which are cancelled when its connection closes. Their input must be charged to
   * the client until they end.
   */
  executorOf(request: FastifyRequest): ClientExecutor;
  /**
   * Returns an in-process Kafka client that acts as the request's user. The client is closed when the HTTP connection
   * closes.
   */
  clientOf(request: FastifyRequest): LocalClient;
  /** Creates a local client for a consumer that outlives the request. The caller must close it. */
  newClientOf(request: FastifyRequest): LocalClient;
  /**
   * Runs work that must continue even if the HTTP connection closes, and gives it a dedicated client. The request
   * counts towards the in-flight limits until the work completes. A shutdown waits a limited time for the work to
   * finish.
   */
  outliving<T>(request: FastifyRequest, serve: (client: LocalClient) => Promise<T>): Promise<T>;
  /** Admits the request under the in-flight limits. Throws BROKER_NOT_AVAILABLE if a limit is reached. */
  admit(request: FastifyRequest, bytes: number): Reservation;
  /** Returns the reservation that the request holds against the in-flight limits. */
  admitted(request: FastifyRequest): Reservation;
  /** Opens an account for messages that outlive the request, or that it streams. The caller must close it. */
  newMemoryOf(request: FastifyRequest): MessageMemory;
  /** Serves requests with an `Idempotency-Key`. Not available on controller-only nodes. */
  readonly idempotency: Idempotency;
  readonly transactionalIds: TransactionalIds;
  /** The responses to the latest confirmations of plans, by a hash of the user and the request. */
  readonly confirmations: Map<string, Promise<unknown>>;
  /** Runs long-running operations, such as partition balancing, on this broker. */
  readonly operations: OperationRunner;
  /**
   * Throws CLUSTER_AUTHORIZATION_FAILED if access is denied. The check is local, because metrics must be available
   * without an active controller.
   */
  checkClusterAccess(request: FastifyRequest, operation: 'DESCRIBE' | 'ALTER'): void;
  /**
   * Throws TOPIC_AUTHORIZATION_FAILED if the user may not write to the topic. This lets a route fail before it does
   * expensive work.
   */
  checkMayWrite(request: FastifyRequest, topic: string): void;
  /**
   * Throws TOPIC_AUTHORIZATION_FAILED or GROUP_AUTHORIZATION_FAILED if the user may not read the resource. Call this
   * before compiling a user-supplied pattern.
   */
  checkMayRead(request: FastifyRequest, type: 'TOPIC' | 'GROUP', name: string): void;
  /**
   * Throws GROUP_AUTHORIZATION_FAILED unless the user has the same ACLs at the request's address as at `address`. Call
   * this before a request uses a consumer that the user created from `address`, because it acts with that address.
   */
  checkMayUseConsumer(request: FastifyRequest, address: string): void;
  /** Returns this broker's schema registry, loading it on first use. */
  schemaRegistry(): Promise<SchemaRegistry>;
  readonly schemaLookedUp: BrokerFacade['schemaLookedUp'];
  /** Returns a new codec that acts as the request's user. */
  codecOf(request: FastifyRequest): Promise<RecordCodec>;
  /** Registers a callback that runs, and is awaited, when the broker is reset. */
  onReset(forget: () => Promise<void>): void;
  /** Registers a callback that a graceful shutdown runs and awaits. It must not reject. */
  onStop(finish: () => Promise<void>): void;
  /**
   * Returns the next value of a counter. Reads use it to rotate the partition that they start with, so that no
   * partition is starved.
   */
  nextRotation(): number;
}
