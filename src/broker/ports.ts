import type { TimeBudget } from '../common/async/time-budget.ts';
import type { BufferPool } from '../common/collections/buffer-pool.ts';
import type { Limits } from '../common/metrics/limits.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { FileSystem } from '../common/platform/files/file-system.ts';
import type { LoggerLevels } from '../common/platform/logging/logger-levels.ts';
import type { MemberGrace } from '../common/platform/member-grace.ts';
import type { Network } from '../common/platform/network/network.ts';
import type { Random } from '../common/platform/random.ts';
import type { Executor } from '../common/platform/workers/executor.ts';
import type { Sandbox } from '../common/platform/workers/sandbox.ts';
import type { BrokerConfig } from './config/broker-config.ts';
import type { ConfigView } from './effective-config/config-view.ts';
import type { StatusReports } from './health/status-reports.ts';
import type { DiskSpace } from './log/directories/disk-space.ts';
import type { DiskStalls } from './log/directories/disk-stalls.ts';
import type { ExpiryClock } from './log/expiry-clock.ts';
import type { Incidents } from './log/incidents.ts';
import type { NodeConnections } from './peers/node-connections.ts';

/** The shared services that the broker's components are built from. */
export interface BrokerPorts {
  /** The configuration that the node was started with, without any dynamic changes. */
  readonly config: BrokerConfig;
  /** The effective configuration, including dynamic changes. */
  readonly view: ConfigView;
  readonly loggers: LoggerLevels;
  readonly fs: FileSystem;
  /** The free space of each usable log directory and of the metadata log directory, by path. */
  readonly diskSpaces: ReadonlyMap<string, DiskSpace>;
  readonly diskStalls: DiskStalls;
  readonly limits: Limits;
  readonly reports: StatusReports;
  readonly incidents: Incidents;
  readonly clock: Clock;
  /** The clock for heartbeats, elections and timeouts between nodes (see `NodeOptions`). */
  readonly livenessClock: Clock;
  /** The feature levels with which empty directories are formatted. Default: the newest. */
  readonly newClusterFeatures?: ReadonlyMap<string, number> | undefined;
  readonly memberGrace?: MemberGrace | undefined;
  readonly expiryClock: ExpiryClock;
  readonly timeBudget: TimeBudget;
  readonly random: Random;
  readonly network: Network;
  readonly nodeConnections: NodeConnections;
  readonly executor: Executor;
  readonly sandbox: Sandbox;
  readonly buffers: BufferPool;
  /** Called when the broker cannot continue. Logs the reason. */
  readonly onFatal: (failure: Error) => void;
}
