/** The time from the last join until every member of a `consumer` protocol group has its share of the partitions. */
import { installMembers, startMember, Watch } from '../../compat-tests/features/groups/members.ts';
import { RawMember } from '../../compat-tests/features/groups/raw-member.ts';
import { until } from '../../compat-tests/harness/wait.ts';
import type { BenchBroker } from '../support/brokers.ts';
import type { Scenario } from '../support/scenarios.ts';

const PARTITIONS = 12;
const MEMBERS = 1000;

export default {
  title: 'a group settles after three Java consumers with default settings, or 1,000 raw members, have joined',
  maxRounds: 3,
  // Most of the time is spent waiting for heartbeats, so one run is enough of a warm-up.
  kafkaWarmupSeconds: 1,
  async run(broker) {
    await broker.topics.findCoordinator();
    return {
      threeJoinMs: await settleJava(broker, false),
      thirdJoinsMs: await settleJava(broker, true),
      thousandJoinMs: await settleRaw(broker),
    };
  },
} satisfies Scenario;

/** @param isSequential whether each member waits for the group to settle before it joins */
async function settleJava({ address, topics }: BenchBroker, isSequential: boolean): Promise<number> {
  const { java } = installMembers('java');
  const topic = await topics.create(PARTITIONS);
  const command: typeof java = [...java, address, topic.name, topic.name, 'group.protocol=consumer', 'wait=true'];
  const watch = new Watch();
  const members = ['a', 'b', 'c'].map((name) => startMember(name, watch, command));
  const eventsOf = (kind: string) => watch.events.filter((event) => event.kind === kind);
  try {
    await watch.when('the start of the JVMs', () => eventsOf('waits').length === members.length);
    let settledMs = 0;
    for (const [index, member] of members.entries()) {
      member.join();
      if (!isSequential && index < members.length - 1) continue;
      const hasShare = ({ name }: { name: string }) => watch.owned.get(name)?.size === PARTITIONS / (index + 1);
      settledMs = await watch.when('settling', () => members.slice(0, index + 1).every(hasShare));
    }
    return settledMs - Math.max(...eventsOf('joins').map(({ at }) => at));
  } finally {
    await Promise.all(members.map((member) => member.kill()));
  }
}

async function settleRaw({ address, topics }: BenchBroker): Promise<number> {
  const { name } = await topics.create(MEMBERS);
  const members = Array.from({ length: MEMBERS }, (_, at) => new RawMember({ groupId: name, memberId: `m${at}` }));
  try {
    for (const member of members) await member.connect(address);
    const startedAt = performance.now();
    await Promise.race([
      ...members.map((member) => member.run({ subscribedTopicNames: [name] })),
      until('settling', () => members.every(({ numPartitions }) => numPartitions === 1), 120_000),
    ]);
    return performance.now() - startedAt;
  } finally {
    for (const member of members) member.close();
  }
}
