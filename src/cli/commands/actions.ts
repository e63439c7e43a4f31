/**
 * Re-exports all command implementations so that they are bundled and loaded as one chunk. A separate chunk per command
 * would add many files to the package.
 */
export { addAcls, listAcls, removeAcls } from './acl.ts';
export { backup, listBackups, pruneBackups, restore, verifyBackups } from './backup.ts';
export { listClients, trace } from './clients.ts';
export { abortHanging } from './cluster/abort-hanging.ts';
export { acceptLoss } from './cluster/accept-loss.ts';
export { balance } from './cluster/balance.ts';
export { addVoter, describeFeatures, removeVoter, setFeatures, showControllers } from './cluster/controllers.ts';
export { elect } from './cluster/elect.ts';
export { describeCluster, describeLogDirs, describeQuorum } from './cluster/overview.ts';
export { cancelMoves, listMoves, showThrottles, startMoves, throttle, unthrottle } from './cluster/reassignments.ts';
export { removeNode, replaceNode } from './cluster/remove-node.ts';
export { getConfig, setConfig, unsetConfig } from './configs.ts';
export { consume, tail } from './consume.ts';
export { doctor } from './doctor.ts';
export { deleteGroupOffsets, deleteGroups, listGroups, resetGroup } from './group.ts';
export { describeGroups } from './group-describe.ts';
export { mirrorStatus, promoteMirror, startMirror, stopMirror } from './mirror.ts';
export { cancel, produce } from './produce.ts';
export { discardDeadLetters, listQueues, retryDeadLetters, showDeadLetters } from './queue.ts';
export {
  checkSchema,
  deleteSchemas,
  listSchemas,
  registerSchema,
  schemaCompatibility,
  showSchema,
  useSchema,
} from './schema.ts';
export { withCluster } from './session.ts';
export { alterTopics, createTopics, deleteTopics, describeTopics, emptyTopic, listTopics } from './topic.ts';
export { addUser, listUsers, quota, removeUser } from './user.ts';
