/** The code behind the operations on a cluster. It is loaded as a whole, with the first request that needs it. */
export { sharesOf } from '../../../balancer/shares.ts';
export { balanceCluster, previewBalance } from '../../../client/admin/balance.ts';
export {
  cancelChosenMoves,
  describeMoves,
  planChosenMoves,
  runChosenMoves,
} from '../../../client/admin/chosen-moves.ts';
export { holdElections, planElections } from '../../../client/admin/elections.ts';
export { addController, listControllers, removeController } from '../../../client/admin/nodes/controllers.ts';
export { changeFeatures, listFeatures } from '../../../client/admin/nodes/features.ts';
export { planNodeRemoval, removeNode } from '../../../client/admin/nodes/removal.ts';
export { planReplacement, replaceNode } from '../../../client/admin/nodes/replacement.ts';
export { listThrottles, removeThrottles, setThrottle } from '../../../client/admin/throttles.ts';
export { changeTopics, planTopicChanges, refuseSystemTopicChanges } from '../../../client/admin/topic-changes.ts';
