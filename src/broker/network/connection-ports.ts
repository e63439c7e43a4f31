import type { Scheduler } from '../../common/async/scheduler.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import type { NetLimits } from '../../common/net/limits.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { RequestMemory } from './request-memory.ts';

/** The services and limits that all connections of a server share. */
export interface ConnectionPorts {
  readonly handler: FrameHandler;
  readonly limits: NetLimits;
  readonly memory: RequestMemory;
  /** For the listeners of brokers and controllers. */
  readonly nodeMemory: RequestMemory;
  /** For clients that have not authenticated. */
  readonly unauthenticatedMemory: RequestMemory;
  readonly buffers: BufferPool;
  readonly scheduler: Scheduler;
  /** Where all connections read, except the rest of a large frame. The bytes are copied before the next read. */
  readonly readBuffer: Buffer;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings: RepeatedWarnings;
  /** A sentence for HTTP clients that connect to a Kafka listener. */
  readonly whereHttpIs: string;
}
