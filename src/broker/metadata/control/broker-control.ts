/**
 * Registers, fences, unfences and removes brokers, and moves partition leadership. Records are written in the same
 * order as in Kafka, so that broker restarts produce the same leader and partition epochs.
 */

import { sameClusterId } from '../../../../protocol/cluster-id.ts';
import type { ErrorName } from '../../../../protocol/errors.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { MAX_NODES } from '../../../common/config/cluster-size.ts';
import { abridged } from '../../../common/text/wording.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type {
  BrokerRegistrationRequest,
  ControllerRegistrationRequest,
  ProducerIdBlock,
} from '../controller-requests.ts';
import { METADATA_VERSION, MetadataVersion } from '../features.ts';
import {
  type BrokerRegistration,
  DirectoryId,
  hasOnlineDirectory,
  type MetadataImage,
  type SupportedFeature,
} from '../image/image.ts';
import { Fencing } from '../image/image-builder.ts';
import type { MetadataRecord } from '../image/records.ts';
import { needsMetadataVersion } from '../releases.ts';
import { type Decision, NON_ATOMIC, RecordWriter, USER_NON_ATOMIC } from './decision.ts';
import {
  leaderAndIsrChanges,
  partitionsWithBrokerInElr,
  partitionsWithBrokerInIsr,
  type TopicPartitionRegistration,
} from './leader-and-isr.ts';
import { isElrEnabled } from './topic-configs.ts';

const PRODUCER_ID_BLOCK_SIZE = 1000;
/**
 * The versions of BrokerRegistrationChangeRecord. Each kind of change is written with the lowest record version that
 * supports it.
 */
export const CHANGE = { FENCING: 0, CONTROLLED_SHUTDOWN: 1, DIRECTORIES: 2, CORDONED_DIRECTORIES: 3 } as const;

/**
 * Handles a broker registration request.
 * @param brokerEpoch the epoch to give the broker, which is the offset of the first record written
 * @param hasSession whether the broker currently registered with this ID has a valid session
 */
export function registerBroker(
  state: MetadataImage,
  config: ControllerConfig,
  request: BrokerRegistrationRequest,
  { brokerEpoch, hasSession }: { readonly brokerEpoch: number; readonly hasSession: boolean },
): Decision<{ readonly brokerEpoch: number }> {
  checkRegistration(state, request, hasSession);

  const writer = new RecordWriter(state);
  const { brokerId, incarnationId } = request;
  const existing = state.brokers.get(brokerId);
  const isSameIncarnation = existing?.incarnationId === incarnationId;

  const records: MetadataRecord[] = [];
  if (!isSameIncarnation) {
    const isClean = !isElrEnabled(state) || existing?.epoch === request.previousBrokerEpoch;
    records.push(...recordsForShutdown(state, config, request, isClean));
  }

  const epoch = isSameIncarnation ? existing.epoch : brokerEpoch;
  records.push(
    writer.write('RegisterBrokerRecord', {
      brokerId,
      incarnationId,
      brokerEpoch: epoch,
      endPoints: request.endpoints,
      features: request.features,
      rack: request.rack,
      fenced: isSameIncarnation ? existing.fenced : true,
      inControlledShutdown: isSameIncarnation && existing.inControlledShutdown,
      ...(writer.metadataVersion >= MetadataVersion.DIRECTORY_ASSIGNMENT ? { logDirs: request.directories } : {}),
    }),
  );

  return { records, response: { brokerEpoch: epoch }, writing: NON_ATOMIC };
}

export function checkRegistration(state: MetadataImage, request: BrokerRegistrationRequest, hasSession: boolean): void {
  if (!sameClusterId(request.clusterId, state.clusterId)) {
    throw new KafkaError(
      'INCONSISTENT_CLUSTER_ID',
      `Broker ${request.brokerId} belongs to cluster ${abridged(request.clusterId)}, ` +
        `and this controller to cluster ${state.clusterId}. Check the broker's controller addresses and log directories.`,
    );
  }
  const { directories, brokerId, incarnationId } = request;
  const existing = state.brokers.get(brokerId);
  if (existing !== undefined && existing.incarnationId !== incarnationId && hasSession) {
    throw new KafkaError(
      'DUPLICATE_BROKER_REGISTRATION',
      `Node ID ${brokerId} is in use by a broker whose session is still active. ` +
        'After a restart, wait for broker.session.timeout.ms; otherwise give each broker its own node.id.',
    );
  }
  const invalid = (message: string): KafkaError => new KafkaError('INVALID_REGISTRATION', message);
  if ((state.features.get(METADATA_VERSION) ?? 0) >= MetadataVersion.DIRECTORY_ASSIGNMENT) {
    const reserved: readonly string[] = Object.values(DirectoryId);
    if (directories.length === 0) {
      throw invalid(`Broker ${brokerId} has no log directory to register. Check its log.dirs.`);
    }
    const reservedId = directories.find((id) => reserved.includes(id));
    if (reservedId !== undefined) {
      throw invalid(
        `A log directory of broker ${brokerId} has the reserved ID ${reservedId}. Check directory.id in its meta.properties.`,
      );
    }
    if (new Set(directories).size < directories.length) {
      throw invalid(
        `Two log directories of broker ${brokerId} have the same directory.id. Do not copy meta.properties between directories.`,
      );
    }
    for (const broker of state.brokers.values()) {
      const taken = broker.id === brokerId ? undefined : directories.find((id) => broker.directories.includes(id));
      if (taken !== undefined) {
        throw invalid(
          `Log directory ${taken} belongs to broker ${broker.id}, so broker ${brokerId} cannot use it. ` +
            'Do not copy meta.properties between brokers.',
        );
      }
    }
  }
  checkFeatures(state, request.features);
}

/**
 * Checks that the broker supports the cluster's finalized feature levels. The features that the broker lists are
 * checked first, followed by any finalized features that it does not list.
 */
function checkFeatures(state: MetadataImage, features: readonly SupportedFeature[]): void {
  for (const feature of features) checkFeature(state, feature);
  if (!features.some(({ name }) => name === METADATA_VERSION)) {
    throw new KafkaError(
      'INVALID_REGISTRATION',
      `The broker did not report which levels of ${METADATA_VERSION} it supports. Upgrade the broker.`,
    );
  }
  const named = new Set(features.map(({ name }) => name));
  for (const name of state.features.keys()) {
    if (!named.has(name)) checkFeature(state, { name, minSupportedVersion: 0, maxSupportedVersion: 0 });
  }
}

function checkFeature(state: MetadataImage, feature: SupportedFeature): void {
  const { name, minSupportedVersion: min, maxSupportedVersion: max } = feature;
  const level = state.features.get(name) ?? 0;
  if (level >= min && level <= max) return;
  throw new KafkaError(
    'UNSUPPORTED_VERSION',
    `The cluster runs ${abridged(name)} at level ${level}, but this broker supports only levels ${min} to ${max}. ` +
      `Run a release that supports level ${level}.`,
  );
}

/** Fences a broker that stopped without a controlled shutdown. */
export function fenceBroker(state: MetadataImage, config: ControllerConfig, brokerId: number): MetadataRecord[] {
  const broker = registration(state, brokerId);
  return [
    ...leaderAndIsrChanges(state, config, partitionsWithBrokerInIsr(state, brokerId), { remove: brokerId }),
    ...fencingRecord(state, broker, Fencing.FENCE),
  ];
}

/** Removes a broker from the cluster and from all ISRs, whether or not it is still running. */
export function unregisterBroker(state: MetadataImage, config: ControllerConfig, brokerId: number): Decision<null> {
  const broker = state.brokers.get(brokerId);
  if (broker === undefined) {
    throw new KafkaError('BROKER_ID_NOT_REGISTERED', `There is no broker ${brokerId} to unregister. Check the ID.`);
  }
  const gone = { brokerId, brokerEpoch: broker.epoch };
  const records = [
    ...leaderAndIsrChanges(state, config, partitionsWithBrokerInIsr(state, brokerId), { remove: brokerId }),
    ...leaderAndIsrChanges(state, config, partitionsWithBrokerInElr(state, brokerId), { remove: brokerId }),
    new RecordWriter(state).write('UnregisterBrokerRecord', gone),
  ];
  return { records, response: null, writing: USER_NON_ATOMIC };
}

/** Throws STALE_BROKER_EPOCH unless the broker is registered with that epoch. */
export function checkBrokerEpoch(state: MetadataImage, brokerId: number, brokerEpoch: number): BrokerRegistration {
  const broker = registration(state, brokerId, 'STALE_BROKER_EPOCH');
  if (broker.epoch !== brokerEpoch) {
    throw new KafkaError(
      'STALE_BROKER_EPOCH',
      `Broker ${brokerId} sent epoch ${brokerEpoch}, but its latest registration has epoch ${broker.epoch}. ` +
        'Check whether another process has the same node.id.',
    );
  }
  return broker;
}

function registration(state: MetadataImage, brokerId: number, error: ErrorName = 'BROKER_ID_NOT_REGISTERED') {
  const broker = state.brokers.get(brokerId);
  if (broker === undefined) {
    throw new KafkaError(error, `The controller does not know broker ${brokerId}. The broker must register again.`);
  }
  return broker;
}

/**
 * Returns the partition changes for a restarted broker. After an unclean shutdown, its replicas may have lost records.
 * The same is true of a replica whose log directory is missing, because the broker recreates that replica as an empty
 * log in another directory.
 */
function recordsForShutdown(
  state: MetadataImage,
  config: ControllerConfig,
  { brokerId, directories }: BrokerRegistrationRequest,
  isClean: boolean,
): MetadataRecord[] {
  const isWhole = ([, partition]: TopicPartitionRegistration): boolean =>
    isClean && hasOnlineDirectory({ id: brokerId, directories }, partition);
  const inIsr = [...partitionsWithBrokerInIsr(state, brokerId)];
  const uncertain = [...inIsr, ...partitionsWithBrokerInElr(state, brokerId)].filter((each) => !isWhole(each));
  return [
    ...leaderAndIsrChanges(state, config, inIsr.filter(isWhole), { remove: brokerId }),
    ...leaderAndIsrChanges(state, config, uncertain, { unclean: brokerId }),
  ];
}

export function fencingRecord(state: MetadataImage, broker: BrokerRegistration, fenced: -1 | 1): MetadataRecord[] {
  const change = { brokerId: broker.id, brokerEpoch: broker.epoch, fenced };
  return [new RecordWriter(state).write('BrokerRegistrationChangeRecord', change, CHANGE.FENCING)];
}

export function allocateProducerIds(
  state: MetadataImage,
  brokerId: number,
  brokerEpoch: number,
): Decision<ProducerIdBlock> {
  checkBrokerEpoch(state, brokerId, brokerEpoch);
  const first = state.nextProducerId;
  const nextProducerId = first + PRODUCER_ID_BLOCK_SIZE;
  const record = new RecordWriter(state).write('ProducerIdsRecord', { brokerId, brokerEpoch, nextProducerId });
  return { records: [record], response: { first, count: PRODUCER_ID_BLOCK_SIZE } };
}

/**
 * A pseudo-feature that a registering controller sends to claim `MAX_NODES` consecutive node IDs, starting with its own
 * (ADR 0061).
 */
export const NEW_NODE = { name: 'samsa.new.node', minSupportedVersion: 0, maxSupportedVersion: 0 } as const;

export function registerController(state: MetadataImage, registration: ControllerRegistrationRequest): Decision<null> {
  const writer = new RecordWriter(state);
  if (writer.metadataVersion < MetadataVersion.CONTROLLER_REGISTRATION) {
    throw needsMetadataVersion('Registering a controller', MetadataVersion.CONTROLLER_REGISTRATION);
  }
  const { controllerId, incarnationId } = registration;
  const features = registration.features.filter(({ name }) => name !== NEW_NODE.name);
  for (let id = controllerId; features.length < registration.features.length && id < controllerId + MAX_NODES; id++) {
    const owner = state.controllers.get(id) ?? state.brokers.get(id);
    if (owner !== undefined && owner.incarnationId !== incarnationId) {
      throw new KafkaError('DUPLICATE_BROKER_REGISTRATION', `Another node is registered with the id ${id}.`);
    }
  }
  return { records: [writer.write('RegisterControllerRecord', { ...registration, features })], response: null };
}

/**
 * Unregisters a controller. If that controller is still running, it will register itself again. Voters stay registered,
 * so that no feature is upgraded to a level that one of them does not support.
 */
export function unregisterController(
  state: MetadataImage,
  voterIds: readonly number[],
  controllerId: number,
): Decision<null> {
  if (voterIds.includes(controllerId)) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `Controller ${controllerId} is a voter. Remove it from the voters before you unregister it.`,
    );
  }
  const writer = new RecordWriter(state);
  if (writer.metadataVersion < MetadataVersion.CONTROLLER_UNREGISTRATION) {
    throw needsMetadataVersion('Unregistering a controller', MetadataVersion.CONTROLLER_UNREGISTRATION);
  }
  if (!state.controllers.has(controllerId)) {
    throw new KafkaError(
      'CONTROLLER_ID_NOT_REGISTERED',
      `There is no controller ${controllerId} to unregister. Check the ID.`,
    );
  }
  return { records: [writer.write('UnregisterControllerRecord', { controllerId })], response: null };
}
