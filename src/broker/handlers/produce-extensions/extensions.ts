/**
 * Samsa's additions to the Produce API. This is the only module of the folder that the handler calls. The additions use
 * field values that Kafka clients never send, so they need no API keys of their own (ADR 0113).
 *
 * | Extension | Selected by |
 * | --- | --- |
 * | append to a mirror partition, or stop it (ADR 0093) | a reserved transactional ID |
 * | copy delayed messages to a mirror partition (ADR 0130) | another reserved transactional ID |
 * | fence a mirror's former coordinator (ADR 0094) | the coordinator's client ID |
 * | schedule or cancel messages (ADR 0098) | a reserved base offset |
 * | request from a broker to the scheduler | the same base offset, on `__scheduled_messages` |
 * | scheduled records in an ordinary batch | record headers, which the log finds while validating the batch |
 * | write on behalf of a client | a broker's client ID and proof of its identity |
 */

import { AclOperation, clusterForbidden } from '../../../../protocol/acls.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { mirrorOperationOf } from '../../../../protocol/mirror.ts';
import { OWN_LISTENER } from '../../../common/config/listeners.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../../common/config/system-topics.ts';
import type { AppendInfo } from '../../log/appends/appender.ts';
import { WAITING_BYTES } from '../../log/appends/prepare.ts';
import { fenceMirrorCoordinator } from '../../metadata/control/mirror-control.ts';
import type { Partition } from '../../replication/partition.ts';
import { mayDoToCluster } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import { type ClientSession, poolClientOf, type RequestContext } from '../request-context.ts';
import type { PartitionWrite, ProduceCall, ProduceRequest, Sender } from './partition-write.ts';
import { isSchedulerRequest, serveBroker, serveClient, serveCopies } from './scheduling.ts';

export { ScheduledRecords } from './scheduling.ts';

/** Matches the client ID that `BrokerClient` uses, and captures the broker ID. */
const BROKER_CLIENT_ID = /^broker-(\d+)$/;

const CLIENT: Sender = { isBroker: false, isUrgent: false };

/** @throws NOT_COORDINATOR if the sender is a mirror's former coordinator */
export function identifySender(request: ProduceRequest, context: RequestContext, broker: BrokerContext): Sender {
  fenceMirrorCoordinator(broker.image(), context.clientId);
  if (!isSentByBroker(request, context, broker)) return CLIENT;
  // Only `sendBatch` sets a transactional ID. A broker's other batches keep their order.
  return { isBroker: true, isUrgent: request.transactionalId !== null };
}

/**
 * Without an authorizer, every client has the ClusterAction permission, so a broker proves its identity with its
 * incarnation ID (see `sendBatch`).
 */
function isSentByBroker(request: ProduceRequest, context: RequestContext, broker: BrokerContext): boolean {
  const id = BROKER_CLIENT_ID.exec(context.clientId)?.[1];
  if (id === undefined) return false;
  if (context.listenerName !== broker.config.interBrokerListenerName && context.listenerName !== OWN_LISTENER)
    return false;
  if (broker.authorizer !== null) return mayDoToCluster(broker, context, AclOperation.CLUSTER_ACTION);
  return request.transactionalId === broker.image().brokers.get(Number(id))?.incarnationId;
}

const senders = new WeakMap<ClientSession, string>();
let senderCount = 0;

/**
 * Names the client that the batches are charged to in shared pools. For urgent batches, that is the broker's connection,
 * which stands for the user that the broker writes for (see `brokerProducer`). Users thereby take turns in the worker
 * threads.
 */
export function chargedClientOf({ context, sender }: ProduceCall): string {
  if (!sender.isUrgent) return poolClientOf(context);
  const { session } = context;
  if (!senders.has(session)) senders.set(session, `(broker connection ${senderCount++})`);
  return senders.get(session)!;
}

/**
 * Authorizes a request whose transactional ID selects an extension. Returns false for an ordinary transactional ID.
 * @throws CLUSTER_AUTHORIZATION_FAILED
 */
export function authorizeExtension({ request, context, broker }: ProduceCall): boolean {
  if (mirrorOperationOf(request.transactionalId) === undefined) return false;
  if (!mayDoToCluster(broker, context, AclOperation.ALTER)) throw clusterForbidden();
  return true;
}

/** Starts the extension that a partition's records select. Returns false if they are an ordinary batch. */
export function startExtension(write: PartitionWrite, topic: string, records: Buffer | null): boolean {
  const { request, context, broker } = write.produce;
  const mirrorOperation = mirrorOperationOf(request.transactionalId);
  if (topic === SCHEDULED_MESSAGES_TOPIC && isSchedulerRequest(records)) {
    serveBroker(write.index, records, context, broker).then(
      ({ result, refusal }) => write.respond(result, refusal),
      (thrown) => write.refused(thrown),
    );
  } else if (mirrorOperation === 'schedule') {
    const partition = write.authorize(topic);
    write.expanded?.(WAITING_BYTES);
    serveCopies(partition, write.checkBatch(partition, records), request, broker).then(
      (result) => write.respond(result, null),
      (thrown) => write.refused(thrown),
    );
  } else if (mirrorOperation !== undefined) {
    const partition = write.authorize(topic);
    if (records === null) throw new KafkaError('INVALID_RECORD', 'a produce request needs a record batch');
    write.beginAppend(partition);
    if (mirrorOperation === 'append') partition.startMirrorOperation(mirrorOperation, records, write);
    else {
      stopMirroring(partition, broker).then(
        (info) => write.appended(info),
        (thrown) => write.refused(thrown),
      );
    }
  } else if (isSchedulerRequest(records)) {
    const partition = write.authorize(topic);
    write.expanded?.(WAITING_BYTES);
    serveClient(partition, write.checkBatch(partition, records), write.produce).then(
      (result) => write.respond(result, null),
      (thrown) => write.refused(thrown),
    );
  } else {
    return false;
  }
  return true;
}

/** Aborts a mirror partition's open transactions, some at a time. Resolves with the last append. */
async function stopMirroring(partition: Partition, { scheduler }: BrokerContext): Promise<AppendInfo> {
  const { leaderEpoch } = partition;
  const slices = scheduler.slices().begin();
  for (;;) {
    partition.checkLeader(leaderEpoch);
    const before = partition.log.producers.ongoingCount;
    const info = await new Promise<AppendInfo>((appended, refused) =>
      partition.startMirrorOperation('stop', Buffer.alloc(0), { appended, refused }),
    );
    const { ongoingCount } = partition.log.producers;
    if (ongoingCount === 0 || ongoingCount >= before) return info;
    await slices.pause();
  }
}
