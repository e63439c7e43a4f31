import type { FastifyRequest } from 'fastify';
import type { ServiceConfig } from '../../broker/node/facade.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import type { Scheduler } from '../../common/async/scheduler.ts';
import type { SystemTopics } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { Login } from '../../common/security/sasl-mechanism.ts';
import type { SchemaRegistry } from '../schema-registry/registry.ts';
import type { Idempotence } from './idempotence.ts';
import type { OpenCounts } from './observability/http-metrics.ts';
import type { OperationRunner } from './operation-runner.ts';
import type { UnfinishedProduce } from './producers.ts';
import type { Admitted } from './server/admission.ts';
import type { Origins } from './server/origins.ts';

/** The services that routes use. */
export interface HttpContext {
  readonly config: ServiceConfig;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly executor: Executor;
  readonly sandbox: Sandbox;
  readonly logger: Logger;
  readonly origins: Origins;
  readonly systemTopics: SystemTopics;
  /** Aborted when the server stops. Streams and waiting requests then end. */
  readonly stopping: AbortSignal;
  /** Counts open connections and streams for metrics. */
  readonly open: OpenCounts;
  /** The request's user. Requests that last must check from time to time whether the login is still valid. */
  loginOf(request: FastifyRequest): Login;
  /** Whose share of a shared pool the request uses: its principal, or its network if it is anonymous. */
  poolClientOf(request: FastifyRequest): string;
  /** The local client for the request's user. It closes with the connection. */
  clientOf(request: FastifyRequest): LocalClient;
  /** A further local client, which the caller must close. */
  newClientOf(request: FastifyRequest): LocalClient;
  /**
   * Runs work that continues after the connection has closed, with a client of its own. The request keeps its share
   * meanwhile, and the server's stop waits for a limited time.
   */
  outliving<T>(request: FastifyRequest, serve: (client: LocalClient) => Promise<T>): Promise<T>;
  /** Gives the request a share of the limits. Throws BROKER_NOT_AVAILABLE when one is reached. */
  admit(request: FastifyRequest, bytes: number): Admitted;
  /** The request's share of the limits. */
  admitted(request: FastifyRequest): Admitted;
  /** Answers of requests with an `Idempotency-Key`. */
  readonly idempotence: Idempotence<UnfinishedProduce>;
  /** The long operation of this broker, such as a balance. */
  readonly operations: OperationRunner;
  /** Throws TOPIC_AUTHORIZATION_FAILED. For routes that would do costly work before their Produce request is refused. */
  checkMayWrite(request: FastifyRequest, topic: string): void;
  /** Throws TOPIC_AUTHORIZATION_FAILED or GROUP_AUTHORIZATION_FAILED. For routes that compile a pattern before they read. */
  checkMayRead(request: FastifyRequest, type: 'TOPIC' | 'GROUP', name: string): void;
  /** The schema registry of this broker. Its code is loaded with the first call. */
  schemaRegistry(): Promise<SchemaRegistry>;
  /** Calls `forget` when the broker is reset. The reset waits for it. */
  onReset(forget: () => Promise<void>): void;
  /** Calls `finish` when the server stops. An orderly stop waits for it. It must not reject. */
  onStop(finish: () => Promise<void>): void;
  /** A counter. It decides which partition a read begins with, so that all get their turn. */
  nextTurn(): number;
}
