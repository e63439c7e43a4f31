import { type FindingCode, mergeFindings } from '../../../../protocol/samsa/diagnostics.ts';
import type { Evidence } from '../evidence.ts';
import { alreadyConsumed } from './already-consumed.ts';
import { blockedQueue } from './blocked-queue.ts';
import { commitPerRecord } from './commit-per-record.ts';
import { deletedBeforeRead } from './deleted-before-read.ts';
import type { Detection, Detector } from './detector.ts';
import { expiredTimestamp } from './expired-timestamp.ts';
import { fallingBehind } from './falling-behind.ts';
import { idleConsumers } from './idle-consumers.ts';
import { keySplit } from './key-split.ts';
import { missingCodec } from './missing-codec.ts';
import { mixedSubscriptions } from './mixed-subscriptions.ts';
import { needsNewerKafka } from './needs-newer-kafka.ts';
import { neverCommits } from './never-commits.ts';
import { openTransaction } from './open-transaction.ts';
import { poisonPill } from './poison-pill.ts';
import { producerFenced } from './producer-fenced.ts';
import { producerPerRecord } from './producer-per-record.ts';
import { rebalanceLoop } from './rebalance-loop.ts';
import { recordRejected } from './record-rejected.ts';
import { requestFailed } from './request-failed.ts';
import { schemaIds } from './schema-ids.ts';
import { shortLivedProducers } from './short-lived-producers.ts';
import { slowHandler } from './slow-handler.ts';
import { stalledConsumer } from './stalled-consumer.ts';
import { startsAtLatest } from './starts-at-latest.ts';
import { unreachableAddress } from './unreachable-address.ts';
import { wrongCommit } from './wrong-commit.ts';
import { wrongListener } from './wrong-listener.ts';
import { wrongTopic } from './wrong-topic.ts';

const DETECTORS: readonly Detector[] = [
  needsNewerKafka,
  wrongListener,
  unreachableAddress,
  wrongTopic,
  startsAtLatest,
  mixedSubscriptions,
  idleConsumers,
  openTransaction,
  slowHandler,
  poisonPill,
  rebalanceLoop,
  neverCommits,
  deletedBeforeRead,
  requestFailed,
  missingCodec,
  stalledConsumer,
  fallingBehind,
  blockedQueue,
  wrongCommit,
  expiredTimestamp,
  alreadyConsumed,
  keySplit,
  producerFenced,
  recordRejected,
  schemaIds,
  producerPerRecord,
  shortLivedProducers,
  commitPerRecord,
];

const STALL_CAUSES = ['slow-handler', 'poison-pill', 'rebalance-loop', 'never-commits', 'wrong-commit'] as const;

/** For each symptom, the findings that explain it if the same group has them. */
const CAUSES: Readonly<Partial<Record<FindingCode, readonly FindingCode[]>>> = {
  'poison-pill': ['slow-handler', 'missing-codec'],
  'rebalance-loop': ['slow-handler', 'poison-pill'],
  'never-commits': ['slow-handler', 'poison-pill', 'wrong-commit'],
  'stalled-consumer': ['missing-codec', ...STALL_CAUSES],
  'slow-batch': STALL_CAUSES,
  'already-consumed': ['starts-at-latest', 'missing-topic', 'empty-topic', 'wrong-commit'],
  'idle-consumers': ['mixed-subscriptions'],
};

/** Keeps the findings of one code from crowding out the others. */
const MAX_PER_DETECTOR = 50;

export function detect(evidence: Evidence): Detection[] {
  const all = DETECTORS.flatMap((detector) => mergeFindings(detector(evidence)).slice(0, MAX_PER_DETECTOR));
  return mergeFindings(withoutSymptoms(all));
}

/** Leaves out each finding that another explains. A warning is never replaced by notes: one of its causes becomes a warning. */
function withoutSymptoms(all: readonly Detection[]): Detection[] {
  const causeOf = ({ code, groupId }: Detection): Detection | undefined => {
    const causes = all.filter((other) => other.groupId === groupId && CAUSES[code]?.includes(other.code));
    return causes.find(({ status }) => status === 'warning') ?? causes[0];
  };
  const rootOf = (finding: Detection): Detection => {
    const cause = causeOf(finding);
    return cause === undefined ? finding : rootOf(cause);
  };

  const warnings = new Set(all.filter(({ status }) => status === 'warning').map(rootOf));
  return all
    .filter((finding) => causeOf(finding) === undefined)
    .map((finding) => (warnings.has(finding) ? { ...finding, status: 'warning' } : finding));
}
