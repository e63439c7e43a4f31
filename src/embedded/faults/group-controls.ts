/** What a test broker loads, as one file of the package, when a test first disturbs a group or a producer. */
export { rebalance } from './rebalance.ts';
export { expireMembers, fenceProducer, redeliver } from './scenarios.ts';
