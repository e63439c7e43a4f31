/** Bundles the cluster operations into one module, which is loaded by the first request that needs it. */

export { balanceCluster, previewBalance } from '../../../../admin/balance.ts';
export { sharesOf } from '../../../../admin/balancer/shares.ts';
export { holdElections, planElections } from '../../../../admin/elections.ts';
export { readLayout } from '../../../../admin/layout.ts';
export {
  cancelManualReassignments,
  describeReassignments,
  planManualReassignments,
  runManualReassignments,
} from '../../../../admin/manual-reassignments.ts';
export { addController, listControllers, removeController } from '../../../../admin/nodes/controllers.ts';
export { changeFeatures } from '../../../../admin/nodes/features.ts';
export { planNodeRemoval, removeNode } from '../../../../admin/nodes/removal.ts';
export { planReplacement, replaceNode } from '../../../../admin/nodes/replacement.ts';
export {
  pinnedMoves,
  planOfBalance,
  planOfCancellation,
  planOfElections,
  planOfFeatures,
  planOfReassignments,
  planOfRemoval,
  planOfReplacement,
  planOfThrottle,
  planOfThrottleRemoval,
  planOfTopicChanges,
  planOfVoters,
  withCleanup,
} from '../../../../admin/plans/cluster-plans.ts';
export { listThrottles, removeThrottles, setThrottle } from '../../../../admin/replication-throttles.ts';
export { changeTopics, planTopicChanges, refuseSystemTopicChanges } from '../../../../admin/topic-changes.ts';
export { listFeatures } from '../../../../client/resources/features.ts';
