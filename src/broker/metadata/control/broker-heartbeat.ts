/**
 * Handles broker heartbeats (KIP-631): fences and unfences brokers, decides when a broker may shut down, and marks
 * failed log directories as offline.
 */
import type { ControllerConfig } from '../controller-config.ts';
import type { BrokerHeartbeatReply, BrokerHeartbeatRequest } from '../controller-requests.ts';
import { MetadataVersion } from '../features.ts';
import type { BrokerRegistration, MetadataImage, PartitionRegistration } from '../image/image.ts';
import { Fencing } from '../image/image-builder.ts';
import type { MetadataRecord } from '../image/records.ts';
import { CHANGE, checkBrokerEpoch, fenceBroker, fencingRecord } from './broker-control.ts';
import { type Decision, NON_ATOMIC, RecordWriter } from './decision.ts';
import {
  hasLeaderships,
  leaderAndIsrChanges,
  partitionsWhere,
  partitionsWithBrokerInIsr,
  partitionsWithoutLeader,
} from './leader-and-isr.ts';

/** The controller's in-memory state for a broker, which is not part of the metadata. */
export interface BrokerSituation {
  /**
   * The offset of the broker's registration record. The broker must replay the metadata log up to this offset before it
   * is unfenced.
   */
  readonly registrationOffset: number;
  /**
   * The offset of the metadata records that transferred the broker's partitions to other leaders. Undefined unless the
   * broker is in controlled shutdown.
   */
  readonly shutdownOffset: number | undefined;
  /** The lowest metadata offset reported by any active broker, or infinity if no brokers are active. */
  readonly lowestActiveOffset: number;
  /** The metadata offset in the broker's previous heartbeat. */
  readonly previousOffset?: number;
}

type ControlState = 'fenced' | 'unfenced' | 'controlled shutdown' | 'shut down';

export function brokerHeartbeat(
  state: MetadataImage,
  config: ControllerConfig,
  request: BrokerHeartbeatRequest,
  situation: BrokerSituation,
): Decision<BrokerHeartbeatReply> {
  const { brokerId, cordonedDirectories } = request;
  const broker = checkBrokerEpoch(state, brokerId, request.brokerEpoch);

  const isCaughtUp = request.currentMetadataOffset >= situation.registrationOffset;
  const isShuttingDown = situation.shutdownOffset !== undefined;
  const current = isShuttingDown ? 'controlled shutdown' : broker.fenced ? 'fenced' : 'unfenced';
  const next = nextControlState(state, request, situation, current);

  const writer = new RecordWriter(state);
  const records = next === current ? [] : recordsForTransition(state, config, broker, next);
  records.push(...offlineDirectoryChanges(state, config, broker, request.offlineLogDirs));
  // Searching all partitions is not needed again until the broker has applied more metadata.
  if (request.currentMetadataOffset !== situation.previousOffset) records.push(...droppedLogs(state, broker, request));

  if (
    cordonedDirectories !== null &&
    writer.metadataVersion >= MetadataVersion.CORDONED_DIRECTORIES &&
    !sameSet(broker.cordonedDirectories, cordonedDirectories)
  ) {
    records.push(
      writer.write(
        'BrokerRegistrationChangeRecord',
        { brokerId, brokerEpoch: broker.epoch, cordonedLogDirs: cordonedDirectories },
        CHANGE.CORDONED_DIRECTORIES,
      ),
    );
  }

  const response = {
    isCaughtUp,
    isFenced: next === 'fenced' || next === 'shut down',
    inControlledShutdown: next === 'controlled shutdown',
    shouldShutDown: next === 'shut down',
  };
  return { records, response, writing: NON_ATOMIC };
}

/**
 * Determines the broker's next state, like Kafka's `BrokerHeartbeatManager.calculateNextBrokerState`. A broker that no
 * longer leads any partitions may shut down once all other brokers have learned of the new leaders.
 */
function nextControlState(
  state: MetadataImage,
  { brokerId, wantFence, wantShutDown, currentMetadataOffset }: BrokerHeartbeatRequest,
  { registrationOffset, shutdownOffset = 0, lowestActiveOffset }: BrokerSituation,
  current: Exclude<ControlState, 'shut down'>,
): ControlState {
  switch (current) {
    case 'fenced':
      if (wantShutDown) return 'shut down';
      return !wantFence && currentMetadataOffset >= registrationOffset ? 'unfenced' : 'fenced';
    case 'unfenced':
      if (wantFence) return wantShutDown ? 'shut down' : 'fenced';
      if (!wantShutDown) return 'unfenced';
      return hasLeaderships(state, brokerId) ? 'controlled shutdown' : 'shut down';
    case 'controlled shutdown': {
      const mayGo = !hasLeaderships(state, brokerId) && shutdownOffset <= lowestActiveOffset;
      return mayGo ? 'shut down' : 'controlled shutdown';
    }
  }
}

function recordsForTransition(
  state: MetadataImage,
  config: ControllerConfig,
  broker: BrokerRegistration,
  next: ControlState,
): MetadataRecord[] {
  const { id: brokerId, epoch: brokerEpoch, inControlledShutdown } = broker;
  const writer = new RecordWriter(state);
  switch (next) {
    case 'fenced':
    case 'shut down':
      return fenceBroker(state, config, brokerId);
    case 'unfenced':
      return [
        ...fencingRecord(state, broker, Fencing.UNFENCE),
        ...leaderAndIsrChanges(state, config, partitionsWithoutLeader(state), { add: brokerId }),
      ];
    case 'controlled shutdown': {
      const begins = !inControlledShutdown && writer.metadataVersion >= MetadataVersion.IN_CONTROLLED_SHUTDOWN;
      const change = { brokerId, brokerEpoch, inControlledShutdown: 1 } as const;
      return [
        ...(begins ? [writer.write('BrokerRegistrationChangeRecord', change, CHANGE.CONTROLLED_SHUTDOWN)] : []),
        ...leaderAndIsrChanges(state, config, partitionsWithBrokerInIsr(state, brokerId), { remove: brokerId }),
      ];
    }
  }
}

/** Takes replicas in failed directories offline until the broker registers those directories again (KIP-858). */
function offlineDirectoryChanges(
  state: MetadataImage,
  config: ControllerConfig,
  broker: BrokerRegistration,
  offline: readonly string[],
): MetadataRecord[] {
  const failed = broker.directories.filter((id) => offline.includes(id));
  const writer = new RecordWriter(state);
  if (failed.length === 0 || writer.metadataVersion < MetadataVersion.DIRECTORY_ASSIGNMENT) return [];
  const isThere = ({ replicas, directories }: PartitionRegistration): boolean =>
    failed.includes(directories[replicas.indexOf(broker.id)] ?? '');
  const logDirs = broker.directories.filter((id) => !failed.includes(id));
  return [
    ...leaderAndIsrChanges(state, config, partitionsWhere(state, isThere), { remove: broker.id }),
    writer.write(
      'BrokerRegistrationChangeRecord',
      { brokerId: broker.id, brokerEpoch: broker.epoch, logDirs },
      CHANGE.DIRECTORIES,
    ),
  ];
}

/** A broker that has applied all metadata has dropped the logs that were reassigned away from it (ADR 0004). */
function droppedLogs(
  state: MetadataImage,
  { id: brokerId, epoch: brokerEpoch, fenced }: BrokerRegistration,
  { currentMetadataOffset }: BrokerHeartbeatRequest,
): MetadataRecord[] {
  if (fenced || currentMetadataOffset < state.offset) return [];
  const [former] = partitionsWhere(state, ({ formerReplicas }) => formerReplicas.includes(brokerId));
  if (former === undefined) return [];
  const change = { brokerId, brokerEpoch, hasDroppedFormerLogs: true };
  return [new RecordWriter(state).write('BrokerRegistrationChangeRecord', change, CHANGE.FENCING)];
}

function sameSet(a: readonly string[] | null, b: readonly string[]): boolean {
  return a !== null && a.length === b.length && a.every((value) => b.includes(value));
}
