/** What every decision of the controller must preserve, because brokers rely on it to keep acknowledged records. */
import assert from 'node:assert';
import { NO_LEADER } from '../../../../protocol/constants.ts';
import type { MetadataDelta, MetadataImage, PartitionRegistration } from '../image/image.ts';

type Invariant = (partition: PartitionRegistration) => boolean;

const INVARIANTS: readonly (readonly [description: string, Invariant])[] = [
  ['no broker has two replicas', ({ replicas }) => replicas.every((id, at) => replicas.indexOf(id) === at)],
  ['the ISR consists of replicas', ({ isr, replicas }) => isr.every((id) => replicas.includes(id))],
  ['the leader is in the ISR', ({ leader, isr }) => leader === NO_LEADER || isr.includes(leader)],
  ['no eligible leader replica is in the ISR', ({ elr, isr }) => !elr.some((id) => isr.includes(id))],
];

/**
 * Asserts the invariants of the changed partitions, before the change is appended. A partition that another controller
 * stored in violation of one is exempt from that one, so that it can still be changed.
 */
export function assertPartitionInvariants({ brokers }: MetadataImage, { topics }: MetadataDelta): void {
  for (const { after: topic, partitions } of topics.values()) {
    for (const { before, after } of partitions.values()) {
      if (after === null) continue;
      const fail = (description: string): never =>
        assert.fail(`a change to ${topic?.name}-${after.partition} breaks an invariant: ${description}`);

      for (const [description, holds] of INVARIANTS) {
        if (!holds(after) && (before === null || holds(before))) fail(description);
      }

      const isElected = after.leader !== NO_LEADER && after.leader !== before?.leader;
      if (isElected && brokers.get(after.leader)?.fenced !== false) fail('a new leader is an unfenced broker');
    }
  }
}
