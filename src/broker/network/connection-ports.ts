import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import type { NetLimits } from '../../common/net/limits.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { RequestMemory } from './request-memory.ts';

/** The services and limits shared by all connections of a server. */
export interface ConnectionPorts {
  readonly handler: FrameHandler;
  readonly limits: NetLimits;
  readonly memory: RequestMemory;
  /** Request memory for the inter-broker and controller listeners. */
  readonly nodeMemory: RequestMemory;
  readonly unauthenticatedMemory: RequestMemory;
  readonly buffers: BufferPool;
  readonly timeBudget: TimeBudget;
  /**
   * The read buffer that all connections share. Its contents are copied out before the next read. The remainder of a
   * large frame bypasses this buffer and is read directly into the frame's own buffer.
   */
  readonly readBuffer: Buffer;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly warnings: RepeatedWarnings;
  /** A hint for HTTP clients that connect to a Kafka listener by mistake. */
  readonly whereHttpIs: string;
  readonly onTlsMismatch: (listener: string, clientHost: string, listenerHasTls: boolean) => void;
}
