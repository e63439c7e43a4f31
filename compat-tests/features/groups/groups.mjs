/**
 * A group of real Java, librdkafka, franz-go and kafka-python consumers on 12 partitions in a three-node cluster. The
 * group grows from one member to ten. Members leave, crash and restart, and the coordinator is killed, while a producer
 * writes. Each partition must have one owner at a time, every record must be read, and no commit may go backwards.
 *
 *   --only NAME,…   selects groups: consumer, classic, mixed (all three)
 *   --short         five members and no crashes, since the group would wait for the session timeout
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { root } from '../../../scripts/project.mjs';
import { Cluster } from '../../harness/cluster.ts';
import { step } from '../../harness/wait.ts';
import { findDoubles, installMembers, startMember, Watch } from './members.mjs';

/** For each group, the combinations of client library and group protocol that its members use, in round-robin order. */
const GROUPS = {
  consumer: ['java consumer', 'librdkafka consumer', 'franz-go consumer'],
  classic: ['java classic', 'librdkafka classic', 'franz-go classic', 'kafka-python classic'],
  // This group starts as a classic group and is converted when members that use the consumer protocol join. It is
  // converted back once they have left.
  mixed: [
    'kafka-python classic',
    'java consumer',
    'librdkafka consumer',
    'franz-go consumer',
    'java classic',
    'franz-go classic',
    'librdkafka classic',
  ],
};
const PARTITIONS = 12;

const { values: options } = parseArgs({
  options: {
    only: { type: 'string', default: Object.keys(GROUPS).join() },
    short: { type: 'boolean', default: false },
  },
});
const names = options.only.split(',');
const SESSION_MS = 20_000;

const programs = installMembers(...names.flatMap((name) => GROUPS[name].map((kind) => kind.split(' ')[0])));
const cluster = new Cluster({
  settings: [
    'offsets.topic.num.partitions=3',
    `group.consumer.min.session.timeout.ms=${SESSION_MS}`,
    `group.consumer.session.timeout.ms=${SESSION_MS}`,
  ],
});
const main = join(root, 'dist', 'cli', 'main.js');

async function samsa(...args) {
  const all = [main, ...args, '-b', cluster.address, '--json'];
  return (await promisify(execFile)(process.execPath, all, { maxBuffer: 1 << 26 })).stdout;
}
const listed = async (name) => JSON.parse(await samsa('group', 'list')).find(({ group }) => group === name);

/** Produces numbered records to all partitions until `stop` is called, which resolves with the record count. */
function produce(topic) {
  const args = [main, 'produce', topic, '-K', ':', '-b', cluster.address];
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  let count = 0;
  const timer = setInterval(() => child.stdin.write(`${count}:${count++}\n`), 25);
  return {
    async stop() {
      clearInterval(timer);
      child.stdin.end();
      assert.deepEqual(await exited, [0, null]);
      return count;
    },
  };
}

/** All offset commits of a group, in order, read from the coordinator's log. */
async function commitsOf(group) {
  const lines = await samsa('consume', '__consumer_offsets', '-e', '--values', 'base64');
  return lines
    .trim()
    .split('\n')
    .flatMap((line) => {
      const { key: keyText, value } = JSON.parse(line);
      const key = Buffer.from(keyText.base64, 'base64');
      // OffsetCommitKey (versions 0 and 1) holds the group, topic and partition. The value starts with its version and
      // the offset.
      if (key.readInt16BE(0) > 1 || key.toString('utf8', 4, 4 + key.readInt16BE(2)) !== group) return [];
      const offset = Number(Buffer.from(value.base64, 'base64').readBigInt64BE(2));
      return [{ partition: key.readInt32BE(key.length - 4), offset }];
    });
}

function findBackwards(commits) {
  const last = new Map();
  return commits.flatMap(({ partition, offset }) => {
    const before = last.get(partition) ?? 0;
    last.set(partition, offset);
    return offset < before ? [`partition ${partition}: from ${before} to ${offset}`] : [];
  });
}

async function runGroup(name) {
  await samsa('topic', 'create', name, '--partitions', String(PARTITIONS), '--replication-factor', '3');
  const watch = new Watch();
  const started = [];
  let running = [];
  const start = (kind = GROUPS[name][started.length % GROUPS[name].length]) => {
    const [client, protocol] = kind.split(' ');
    const session = protocol === 'classic' ? [`session.timeout.ms=${SESSION_MS}`] : [];
    const command = [...programs[client], cluster.address, name, name, `group.protocol=${protocol}`, ...session];
    const member = { kind, ...startMember(`${started.length + 1} (${kind})`, watch, command) };
    started.push(member);
    running.push(member);
  };
  const end = async (members, how) => {
    running = running.filter((member) => !members.includes(member));
    await Promise.all(members.map((member) => member[how]()));
  };
  const change = (what, work) =>
    step(`${name}: ${what}`, async () => {
      await work();
      await watch.when('settling', () => watch.isEven(PARTITIONS));
      assert.equal(watch.owned.size, running.length, 'a member has ended by itself');
    });
  const grow = (size) =>
    change(`the group grows to size ${size}`, () => {
      while (running.length < size) start();
    });
  const killCoordinator = async (meanwhile) => {
    const node = cluster.node((await listed(name)).coordinator);
    await meanwhile();
    await node.kill();
    await watch.when('settling without the broker', () => watch.isEven(PARTITIONS));
    await node.start();
  };

  const producer = produce(name);
  try {
    for (const size of options.short ? [1, 4] : [1, 2, 3, 6, 9]) await grow(size);
    await change('the coordinating broker is killed while a member joins', () => killCoordinator(start));
    if (!options.short) {
      await change('two members leave', () => end(running.slice(0, 2), 'leave'));
      await change('a member of each client dies and is restarted', async () => {
        const victims = [...new Map(running.map((member) => [member.kind.split(' ')[0], member])).values()];
        await end(victims, 'kill');
        for (const { kind } of victims) start(kind);
      });
      await change('the coordinating broker is killed after a member has died', () =>
        killCoordinator(() => end(running.slice(0, 1), 'kill')),
      );
      await grow(10);
    }
    assert.equal((await listed(name)).type, name === 'classic' ? 'classic' : 'consumer');
    await change('members leave until one is left', () => {
      const last = running.find(({ kind }) => name !== 'mixed' || kind.endsWith('classic'));
      return end(
        running.filter((member) => member !== last),
        'leave',
      );
    });
    await step(
      `${name}: each partition has one owner at a time, all records are read, and committed offsets never move backwards`,
      async () => {
        const written = await producer.stop();
        await watch.when('reading all', () => watch.reads.size >= written);
        assert.equal((await listed(name)).type, name === 'consumer' ? 'consumer' : 'classic');
        await end(running, 'leave');
        const commits = await commitsOf(name);
        const again = [...watch.reads.values()].filter((times) => times > 1).length;
        const moves = watch.events.flatMap(({ kind, words }) => (kind === 'assigned' ? words : [])).length;
        console.log(`# ${written} records, ${again} redelivered; ${moves} assignments; ${commits.length} commits`);
        assert.ok(commits.length >= PARTITIONS);
        assert.deepEqual([...findDoubles(watch.events), ...findBackwards(commits)], []);
      },
    );
  } catch (failure) {
    for (const member of started) console.log(`${member.name}: ${member.errors().slice(-2000)}`);
    for (const { member, at, kind, words } of watch.events)
      if (kind !== 'read') console.log(`# ${at} ${member} ${kind} ${words}`);
    await end(running, 'kill');
    await producer.stop().catch(() => {});
    throw failure;
  }
}

try {
  await step(
    'the checkers detect a partition with two owners, a read by a former owner, and a committed offset that moves backwards',
    () => {
      const event = (member, at, kind, ...words) => ({ member, at, kind, words });
      const handover = [event('a', 1, 'assigned', '0'), event('b', 5, 'assigned', '0'), event('a', 4, 'revoked', '0')];
      assert.equal(findDoubles(handover).length, 0);
      assert.equal(findDoubles(handover.with(2, event('a', 6, 'revoked', '0'))).length, 1);
      assert.equal(findDoubles([...handover, event('a', 6, 'read', '0:9')]).length, 1);
      assert.equal(findBackwards([3, 3, 2, 4].map((offset) => ({ partition: 0, offset }))).length, 1);
    },
  );
  await cluster.start('samsa', 'samsa', 'samsa');
  for (const name of names) await runGroup(name);
} catch (failure) {
  console.error(failure);
  process.exitCode = 1;
} finally {
  await cluster.end();
}
