/**
 * 1,000 consumers in 100 classic groups. Every group reads every record, before and after one of its members leaves.
 * Members send a heartbeat every 0.5 s, which is how they learn of a rebalance.
 */
import { Load } from '../support/load.ts';
import { cpuSeconds, residentMb } from '../support/proc.ts';
import type { Scenario } from '../support/scenarios.ts';

const GROUPS = 100;
const MEMBERS = 10;

export default {
  title:
    '1,000 consumers in 100 groups: all join, every group reads every record, one of each group leaves, the others read on',
  async run(broker) {
    const made = await broker.topics.create(MEMBERS);
    const topic = { name: made.name, topicId: made.topicId, partitions: MEMBERS };
    await broker.topics.findCoordinator();
    const load = new Load('groups', { address: broker.address, topic, groups: GROUPS, members: MEMBERS });
    try {
      await load.step('prepare');
      const cpuBefore = cpuSeconds(broker.pid);
      const figures = await load.step('go');
      const brokerCpuSeconds = cpuSeconds(broker.pid) - cpuBefore;
      await load.step('stop');
      await made.delete();
      return { ...figures, brokerCpuSeconds, residentMb: residentMb(broker.pid) };
    } catch (error) {
      load.kill();
      throw error;
    }
  },
} satisfies Scenario;
