/**
 * Samsa's additions to the Produce API. This is the only module of the folder that the handler calls. The additions use
 * field values that Kafka clients never send, so they need no API keys of their own (ADR 0200).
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
import { ErrorCode, KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { mirrorOperationOf } from '../../../../protocol/samsa/mirror.ts';
import type { Lease } from '../../../common/async/byte-pool.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../../common/config/system-topics.ts';
import type { Sender } from '../../log/admission/admission.ts';
import type { AppendInfo } from '../../log/appends/appender.ts';
import { fenceMirrorCoordinator } from '../../metadata/control/mirror-control.ts';
import type { Partition } from '../../replication/partition.ts';
import { mayDoToCluster } from '../access/access.ts';
import { isProvenBroker } from '../access/broker-identity.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';
import { PartitionProduce, type ProduceCall, type ProduceRequest } from '../shared/partition-produce.ts';
import { isSchedulerRequest, ScheduledRecords, serveBroker, serveClient, serveCopies } from './scheduling.ts';

const CLIENT: Sender = { isBroker: false, isUrgent: false };

/** @throws NOT_COORDINATOR if the sender is a mirror's former coordinator */
export function identifySender(request: ProduceRequest, context: RequestContext, broker: BrokerContext): Sender {
  fenceMirrorCoordinator(broker.image(), context.brokerClaim);
  if (!isProvenBroker(broker, context, request.transactionalId)) return CLIENT;
  // Only `sendBatch` sets a transactional ID. A broker's other batches keep their order.
  return { isBroker: true, isUrgent: request.transactionalId !== null };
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

/** Serves the extension that a partition's records select, or else appends them as Kafka does. */
export class ExtendedProduce extends PartitionProduce {
  #sentBytes = 0;
  #scheduled: ScheduledRecords | undefined;

  protected override write(topic: string | undefined, records: Buffer | null): void {
    const { request, context, broker } = this.produce;
    const mirrorOperation = mirrorOperationOf(request.transactionalId);
    if (topic === undefined || (mirrorOperation === undefined && !isSchedulerRequest(records))) {
      this.#sentBytes = records?.length ?? 0;
      super.write(topic, records);
      return;
    }

    const refuse = (thrown: unknown): void => this.refused(thrown);
    if (topic === SCHEDULED_MESSAGES_TOPIC && isSchedulerRequest(records)) {
      serveBroker(this.index, records, context, broker).then(
        ({ result, refusal }) => this.#respond(result, refusal),
        refuse,
      );
      return;
    }

    const partition = this.authorize(topic);
    if (mirrorOperation === undefined || mirrorOperation === 'schedule') {
      const batch = this.checkBatch(partition, records);
      const served =
        mirrorOperation === undefined
          ? serveClient(partition, batch, this.produce)
          : serveCopies(partition, batch, request, broker);
      served.then((result) => this.#respond(result, null), refuse);
      return;
    }

    if (records === null) throw new KafkaError('INVALID_RECORD', 'a produce request needs a record batch');
    this.beginAppend(partition);
    if (mirrorOperation === 'append') partition.startMirrorOperation(mirrorOperation, records, this);
    else stopMirroring(partition, broker).then((info) => this.appended(info), refuse);
  }

  /** Responds to a request that appends nothing. */
  #respond(baseOffset: number, errorMessage: string | null): void {
    this.response = { index: this.index, errorCode: ErrorCode.NONE, baseOffset, errorMessage };
    this.produce.responded();
  }

  /** See `AppendListener.scheduled`. */
  scheduled(records: Buffer, isDuplicate: boolean, lease: Lease | undefined): void {
    // Scheduled records are stored and delivered without compression, so the quota applies to their full size.
    if (records.length > this.#sentBytes) this.produce.context.quota?.produced(records.length - this.#sentBytes);
    this.#sentBytes = records.length;
    this.#scheduled = new ScheduledRecords(this.produce, this.partition!, records, isDuplicate, lease);
  }

  override committed(): void {
    if (this.#scheduled === undefined) {
      super.committed();
      return;
    }
    this.#scheduled.store(this.appendInfo!.baseOffset).then(
      () => super.committed(),
      (thrown) => this.refused(thrown),
    );
  }

  override abortWait(error: KafkaError): void {
    if (this.appendInfo === undefined || this.response !== undefined || this.#scheduled?.isStoring === true) return;
    this.#scheduled?.replicationAborted(this.appendInfo.baseOffset);
    super.abortWait(error);
  }

  override refused(thrown: unknown): void {
    super.refused(thrown, this.#scheduled?.refused(toKafkaError(thrown)));
  }
}

/** Aborts a mirror partition's open transactions, some at a time. Resolves with the last append. */
async function stopMirroring(partition: Partition, { timeBudget }: BrokerContext): Promise<AppendInfo> {
  const { leaderEpoch } = partition;
  const slices = timeBudget.slices().begin();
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
