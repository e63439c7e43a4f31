/** Bugs that can be deliberately injected into the group coordinator. The simulation must detect each of them. */
import { ClassicGroup } from '../../../../src/broker/coordinator/group/classic/group.ts';
import { EMPTY_ASSIGNMENT } from '../../../../src/broker/coordinator/group/classic/member.ts';
import { GroupCoordinator } from '../../../../src/broker/coordinator/group/group-coordinator.ts';
import { GroupState } from '../../../../src/broker/coordinator/group/group-state.ts';
import { Roster } from '../../../../src/broker/coordinator/group/modern/roster.ts';
import { type PlantedBugs, replace } from '../../../simulation/planted-bug.ts';
import { runConsumerGroup } from './group-simulation.ts';

export const plantedGroupBugs = {
  'a partition is free while its owner revokes it': {
    run: runConsumerGroup,
    violation: /belongs to c\d+ and c\d+/,
    plant: () =>
      replace(
        Roster.prototype,
        'add',
        (add) =>
          function (this: typeof Roster.prototype, member) {
            add.call(this, { ...member, current: { ...member.current, revoking: new Map() } });
          },
      ),
  },

  'a classic rebalance forgets who owns what': {
    run: runConsumerGroup,
    violation: /belongs to c\d+ and c\d+/,
    plant: () =>
      replace(
        ClassicGroup.prototype,
        'transition',
        (transition) =>
          function (this: ClassicGroup, state, nowMs) {
            transition.call(this, state, nowMs);
            if (state !== 'PREPARING_REBALANCE') return;
            for (const member of this.members()) member.assignment = EMPTY_ASSIGNMENT;
          },
      ),
  },

  'groups do not notice new partitions': {
    run: runConsumerGroup,
    violation: /has no owner/,
    plant: () => replace(GroupState.prototype, 'topicsChanged', () => () => {}),
  },

  'SyncGroup gets an error that classic consumers do not expect': {
    run: runConsumerGroup,
    violation: /gets a fatal error/,
    plant: () =>
      replace(
        GroupCoordinator.prototype,
        'sync',
        (sync) =>
          async function (this: GroupCoordinator, request) {
            const result = await sync.call(this, request);
            return result.error === 'REBALANCE_IN_PROGRESS' ? { error: 'COORDINATOR_LOAD_IN_PROGRESS' } : result;
          },
      ),
  },
} satisfies PlantedBugs;
