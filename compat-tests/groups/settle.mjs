/**
 * Three Java consumers with default settings and `group.protocol=consumer` join a group on a new broker. Prints the time from the last
 * join until they have four partitions each, and fails if the median exceeds 3 s. Needs a quiet machine.
 *
 *   --runs N   (3)
 *   --kafka    with Apache Kafka, without a limit
 *   --events   prints what happens
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { ensureBuilt, ensureInstalled } from '../../scripts/bootstrap.mjs';
import { startSamsa } from '../support/broker.mjs';
import { archiveClasses } from '../support/jvm.mjs';
import { startKafka } from '../support/kafka.mjs';
import { step } from '../support/scenarios.mjs';
import { installMembers, startMember, Watch } from './members.mjs';

const PARTITIONS = 12;
const LIMIT_MS = 3000;

const { values: options } = parseArgs({
  options: {
    runs: { type: 'string', default: '3' },
    kafka: { type: 'boolean', default: false },
    events: { type: 'boolean', default: false },
  },
});

ensureInstalled();
await ensureBuilt();
const { Raw } = await import('../support/raw.mjs');
const { java } = installMembers('java');
archiveClasses();

/**
 * @param isInTurn whether each member waits for the group to settle before joining, instead of all joining concurrently
 */
async function timeToSettle(isInTurn) {
  const broker = await (options.kafka ? startKafka() : startSamsa());
  const watch = new Watch();
  const members = [];
  try {
    const raw = await Raw.connect(broker.address, { responseTimeoutMs: 60_000 });
    const topics = [{ name: 'orders', numPartitions: PARTITIONS, replicationFactor: 1 }];
    await raw.request('CreateTopics', 7, { topics, timeoutMs: 30_000 });
    raw.close();
    const command = [...java, broker.address, 'group', 'orders', 'group.protocol=consumer', 'wait=true'];
    for (const name of ['a', 'b', 'c']) members.push(startMember(name, watch, command));
    const told = (kind) => watch.events.filter((event) => event.kind === kind);
    // JVM startup is excluded from the measurement.
    await watch.when('the start of the JVMs', () => told('waits').length === members.length);
    let settledMs;
    for (const [index, member] of members.entries()) {
      member.join();
      if (!isInTurn && index < members.length - 1) continue;
      const share = PARTITIONS / (index + 1);
      const hasShare = ({ name }) => watch.owned.get(name)?.size === share;
      settledMs = await watch.when('settling', () => members.slice(0, index + 1).every(hasShare));
    }
    const joinedMs = Math.max(...told('joins').map(({ at }) => at));
    for (const { at, member, kind, words } of options.events ? watch.events : []) {
      console.log(`# ${at - joinedMs} ${member} ${kind} ${words}`);
    }
    return settledMs - joinedMs;
  } finally {
    await Promise.all(members.map((member) => member.kill()));
    await broker.stop();
  }
}

for (const [how, isInTurn] of [
  ['concurrently', false],
  ['sequentially', true],
]) {
  await step(`a group stabilizes after three Java consumers join ${how}`, async () => {
    const times = [];
    while (times.length < Number(options.runs)) times.push(await timeToSettle(isInTurn));
    const median = times.toSorted((a, b) => a - b)[times.length >> 1];
    console.log(`# median ${median} ms of ${times.join(', ')}`);
    assert.ok(options.kafka || median <= LIMIT_MS, `${median} ms`);
  }).catch(() => {
    process.exitCode = 1;
  });
}
