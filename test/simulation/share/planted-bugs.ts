/** Bugs that can be deliberately injected into share partitions. The simulation must detect each of them. */
import { ClusterPersister } from '../../../src/broker/coordinator/share/cluster-persister.ts';
import { SharePartition } from '../../../src/broker/share/share-partition.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import { runShareGroup } from './run-share-group.ts';

export const plantedShareBugs = {
  'the state is not persisted before the response': {
    run: runShareGroup,
    violation: /was delivered again/,
    plant: () =>
      replace(
        ClusterPersister.prototype,
        'write',
        (write) =>
          async function (this: ClusterPersister, ...args) {
            write.apply(this, args).catch(() => {});
          },
      ),
  },

  'a lock never expires': {
    run: runShareGroup,
    violation: /the lock on \S+ does not expire/,
    plant: () => replace(SharePartition.prototype, 'expire', () => () => {}),
  },

  'the end of a session releases the records of all members': {
    run: runShareGroup,
    violation: /at the same time/,
    plant: () =>
      replace(
        SharePartition.prototype,
        'release',
        (release) =>
          function (this: SharePartition, _memberId, hasFailed) {
            for (const { memberId } of this.window.runs) if (memberId !== '') release.call(this, memberId, hasFailed);
          },
      ),
  },
} satisfies PlantedBugs;
