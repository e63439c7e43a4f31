/** Finds controllers that do not follow the active one, or have no vote, and says what to do. */
import { count, type Finding } from './finding.ts';

/** A replica of the metadata log: a directory of a node. Times are those of the active controller's clock. */
export interface QuorumReplica {
  readonly nodeId: number;
  readonly directoryId: string;
  readonly lastFetchMs: number;
  readonly lastCaughtUpMs: number;
}

export interface QuorumHealth {
  readonly leaderId: number;
  readonly voters: readonly QuorumReplica[];
  /** Replicas without a vote that belong to controllers. Those of brokers are fine. */
  readonly voteless: readonly QuorumReplica[];
  /** The ids of `voteless` that get a vote when one is needed (`samsa.auto.voters`). */
  readonly spares?: ReadonlySet<number>;
  /** Brokers that follow the metadata no more, although the controller has not fenced them yet. */
  readonly hanging: readonly number[];
  /** Brokers that are down. Their silence as a voter is noticed later. */
  readonly down: ReadonlySet<number>;
  readonly nodeCount: number;
}

/** Followers fetch at least twice a second. */
export const SILENT_AFTER_MS = 5_000;

const JOIN = 'restart it with controller.quorum.auto.join.enable=true';

export function quorumFindings(health: QuorumHealth): Finding[] {
  const { leaderId, voters, voteless, spares, hanging, down, nodeCount } = health;
  const silent = voters.filter(
    (voter) => voter.nodeId !== leaderId && (isSilent(voter, voters) || down.has(voter.nodeId)),
  );
  /** A node whose disk was replaced runs, but its vote belongs to the directory that it lost. */
  const successor = ({ nodeId, lastFetchMs }: QuorumReplica): QuorumReplica | undefined =>
    voteless.find((replica) => replica.nodeId === nodeId && replica.lastFetchMs > lastFetchMs);
  const replaced = voters.filter((voter) => voter.nodeId !== leaderId && successor(voter) !== undefined);
  const missing = silent.filter((voter) => !replaced.includes(voter));
  const spare = voters.length - replaced.length - missing.length - (Math.floor(voters.length / 2) + 1);
  const consequence =
    spare > 0
      ? `The cluster can lose ${spare} more.`
      : 'If another one stops, no topic can be created and no leader elected.';
  const findings: Finding[] = [];
  if (missing.length > 0) {
    const ids = missing.map(({ nodeId }) => nodeId).join(', ');
    findings.push({
      status: 'warning',
      text: `${missing.length} of ${voters.length} controllers do not follow the active one: ${ids}`,
      advice: `Start them, or look at their logs. ${consequence}`,
    });
  }
  for (const { nodeId } of replaced) {
    findings.push({
      status: 'warning',
      text: `controller ${nodeId} has lost its vote: it runs with a new directory, and the quorum knows the earlier one`,
      advice: `Give it the vote: samsa cluster controllers add ${nodeId}. Or ${JOIN}. ${consequence}`,
    });
  }
  for (const { nodeId } of voteless) {
    if (spares?.has(nodeId) || voters.some((voter) => voter.nodeId === nodeId)) continue;
    findings.push({
      status: 'warning',
      text: `node ${nodeId} is a controller without a vote`,
      advice: `Give it one: samsa cluster controllers add ${nodeId}. Or ${JOIN}. If it needs none, set process.roles=broker.`,
    });
  }
  for (const id of hanging) {
    findings.push({
      status: 'warning',
      text: `broker ${id} does not follow the active controller`,
      advice:
        'Its process or its network hangs: look at its log. If it stays silent, others take over when its session ends.',
    });
  }
  const isSmall = voters.length === 2 || (voters.length === 1 && nodeCount > 2);
  if (isSmall && missing.length + replaced.length === 0) {
    findings.push({
      status: 'warning',
      text: `the cluster has ${voters.length === 2 ? 'two controllers' : 'one controller'}`,
      advice: `If ${voters.length === 2 ? 'either of them' : 'it'} stops, no topic can be created and no leader elected. Run ${nodeCount > 2 ? '' : 'one, or '}three.`,
    });
  }
  return findings.length > 0 ? findings : [{ status: 'ok', text: `${count(voters.length, 'controller')} in sync` }];
}

/** Whether a replica has not reached the end of the active controller's log for some time. */
export function isSilent({ lastCaughtUpMs }: QuorumReplica, voters: readonly QuorumReplica[]): boolean {
  return lastCaughtUpMs < Math.max(...voters.map((voter) => voter.lastCaughtUpMs)) - SILENT_AFTER_MS;
}
