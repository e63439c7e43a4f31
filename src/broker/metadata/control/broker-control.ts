/**
 * Registers, fences, unfences and removes brokers, and moves partition leadership. Records are written in the same
 * order as in Kafka, so that broker restarts produce the same leader and partition epochs.
 */

import { sameClusterId } from '../../../../protocol/cluster-id.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { MAX_NODES } from '../../../common/config/cluster-size.ts';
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
      `Expected cluster ID ${state.clusterId}, but got cluster ID ${request.clusterId}`,
    );
  }
  const { directories, brokerId, incarnationId } = request;
  const existing = state.brokers.get(brokerId);
  if (existing !== undefined && existing.incarnationId !== incarnationId && hasSession) {
    throw new KafkaError(
      'DUPLICATE_BROKER_REGISTRATION',
      "Another broker is registered with that broker id. If the broker was recently restarted this should self-resolve once the heartbeat manager expires the broker's session.",
    );
  }
  const invalid = (message: string): KafkaError => new KafkaError('INVALID_REGISTRATION', message);
  if ((state.features.get(METADATA_VERSION) ?? 0) >= MetadataVersion.DIRECTORY_ASSIGNMENT) {
    const reserved: readonly string[] = Object.values(DirectoryId);
    if (directories.length === 0) throw invalid('No directories specified in request');
    if (directories.some((id) => reserved.includes(id))) throw invalid('Reserved directory ID in request');
    if (new Set(directories).size < directories.length) throw invalid('Duplicate directory ID in request');
    for (const broker of state.brokers.values()) {
      const taken = broker.id === brokerId ? undefined : directories.find((id) => broker.directories.includes(id));
      if (taken !== undefined) throw invalid(`Broker ${broker.id} is already registered with directory ${taken}`);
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
    throw new KafkaError('INVALID_REGISTRATION', `Request features do not contain '${METADATA_VERSION}'`);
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
    `Unable to register because the broker does not support finalized version ${level} of ${name}. The broker wants a version between ${min} and ${max}, inclusive.`,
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
    throw new KafkaError('BROKER_ID_NOT_REGISTERED', `Broker ID ${brokerId} is not currently registered`);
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
  const broker = state.brokers.get(brokerId);
  if (broker === undefined) {
    throw new KafkaError('STALE_BROKER_EPOCH', `No broker registration found for broker id ${brokerId}`);
  }
  if (broker.epoch !== brokerEpoch) {
    throw new KafkaError(
      'STALE_BROKER_EPOCH',
      `Expected broker epoch ${broker.epoch}, but got broker epoch ${brokerEpoch}`,
    );
  }
  return broker;
}

function registration(state: MetadataImage, brokerId: number): BrokerRegistration {
  const broker = state.brokers.get(brokerId);
  if (broker === undefined) {
    throw new KafkaError('BROKER_ID_NOT_REGISTERED', `Can't find broker registration for broker ${brokerId}`);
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
    throw new KafkaError(
      'UNSUPPORTED_VERSION',
      'The current MetadataVersion is too old to support controller registrations.',
    );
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

/** Unregisters a controller. If that controller is still running, it will register itself again. */
export function unregisterController(
  state: MetadataImage,
  { nodeId }: Pick<ControllerConfig, 'nodeId'>,
  controllerId: number,
): Decision<null> {
  if (controllerId === nodeId) {
    throw new KafkaError('INVALID_REQUEST', 'Controller cannot unregister itself while it is active.');
  }
  const writer = new RecordWriter(state);
  if (writer.metadataVersion < MetadataVersion.CONTROLLER_UNREGISTRATION) {
    throw new KafkaError(
      'UNSUPPORTED_VERSION',
      'The current MetadataVersion is too old to support controller unregistration.',
    );
  }
  if (!state.controllers.has(controllerId)) {
    throw new KafkaError('CONTROLLER_ID_NOT_REGISTERED', `Controller ID ${controllerId} is not currently registered.`);
  }
  return { records: [writer.write('UnregisterControllerRecord', { controllerId })], response: null };
}
