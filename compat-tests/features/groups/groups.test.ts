/**
 * A group of real Java, librdkafka, franz-go and kafka-python consumers on 12 partitions in a three-node cluster. The
 * group grows from one member to ten. Members leave, crash and restart, and the coordinator is killed, while a producer
 * writes. Each partition must have one owner at a time, every record must be read, and no commit may go backwards.
 *
 *   `--short` runs only the mixed group, with five members and no crashes, after which the group would wait for
 * the session timeout.
 */

import assert from 'node:assert/strict';
import { beforeAll, beforeEach, describe, test } from 'vitest';
import { type Command, outputOf, samsaCommand } from '../../harness/commands.ts';
import { isShort, step, useCluster } from '../../harness/suite.ts';
import { findDoubles, installMembers, type Member, type MemberClient, produce, startMember, Watch } from './members.ts';

type MemberKind = `${MemberClient} ${'consumer' | 'classic'}`;
type GroupName = 'consumer' | 'classic' | 'mixed';

interface Commit {
  readonly partition: number;
  readonly offset: number;
}

/** For each group, the combinations of client library and group protocol that its members use, in round-robin order. */
const GROUPS: Record<GroupName, MemberKind[]> = {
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

const SESSION_MS = 20_000;

let programs: Record<MemberClient, Command>;
beforeAll(() => {
  programs = installMembers(...GROUPS.mixed.map((kind) => partsOf(kind)[0]));
});

const cluster = useCluster(['samsa', 'samsa', 'samsa'], {
  settings: [
    'offsets.topic.num.partitions=3',
    `group.consumer.min.session.timeout.ms=${SESSION_MS}`,
    `group.consumer.session.timeout.ms=${SESSION_MS}`,
  ],
});

const partsOf = (kind: MemberKind) => kind.split(' ') as [client: MemberClient, protocol: string];
const samsa = (...args: string[]) => outputOf(samsaCommand(...args, '-b', cluster.address, '--json'));

async function listed(name: string) {
  const groups: { group: string; type: string; coordinator: number }[] = JSON.parse(await samsa('group', 'list'));
  return groups.find(({ group }) => group === name)!;
}

/** All offset commits of a group, in order, read from the coordinator's log. */
async function commitsOf(group: string): Promise<Commit[]> {
  const lines = await samsa('consume', '__consumer_offsets', '-e', '--values', 'base64');
  return lines
    .trim()
    .split('\n')
    .flatMap((line) => {
      const { key: keyText, value }: Record<'key' | 'value', { base64: string }> = JSON.parse(line);
      const key = Buffer.from(keyText.base64, 'base64');
      // OffsetCommitKey (versions 0 and 1) holds the group, topic and partition. The value starts with its version and
      // the offset.
      if (key.readInt16BE(0) > 1 || key.toString('utf8', 4, 4 + key.readInt16BE(2)) !== group) return [];
      const offset = Number(Buffer.from(value.base64, 'base64').readBigInt64BE(2));
      return [{ partition: key.readInt32BE(key.length - 4), offset }];
    });
}

function findBackwards(commits: Commit[]) {
  const last = new Map<number, number>();
  return commits.flatMap(({ partition, offset }) => {
    const before = last.get(partition) ?? 0;
    last.set(partition, offset);
    return offset < before ? [`partition ${partition}: from ${before} to ${offset}`] : [];
  });
}

test('the checkers detect a partition with two owners, a read by a former owner, and a committed offset that moves backwards', () => {
  const event = (member: string, at: number, kind: string, ...words: string[]) => ({ member, at, kind, words });
  const handover = [event('a', 1, 'assigned', '0'), event('b', 5, 'assigned', '0'), event('a', 4, 'revoked', '0')];
  assert.equal(findDoubles(handover).length, 0);
  assert.equal(findDoubles(handover.with(2, event('a', 6, 'revoked', '0'))).length, 1);
  assert.equal(findDoubles([...handover, event('a', 6, 'read', '0:9')]).length, 1);
  assert.equal(findBackwards([3, 3, 2, 4].map((offset) => ({ partition: 0, offset }))).length, 1);
});

describe.each<GroupName>(isShort ? ['mixed'] : ['consumer', 'classic', 'mixed'])('%s', (name) => {
  const watch = new Watch();
  const started: (Member & { kind: MemberKind })[] = [];
  let running: typeof started = [];
  let producer: ReturnType<typeof produce>;

  const start = (kind = GROUPS[name][started.length % GROUPS[name].length]!) => {
    const [client, protocol] = partsOf(kind);
    const session = protocol === 'classic' ? [`session.timeout.ms=${SESSION_MS}`] : [];
    const command: Command = [
      ...programs[client],
      cluster.address,
      name,
      name,
      `group.protocol=${protocol}`,
      ...session,
    ];
    const member = { kind, ...startMember(`${started.length + 1} (${kind})`, watch, command) };
    started.push(member);
    running.push(member);
  };
  const end = async (members: Member[], how: 'leave' | 'kill') => {
    running = running.filter((member) => !members.includes(member));
    await Promise.all(members.map((member) => member[how]()));
  };
  const change = (what: string, work: () => unknown) =>
    step(what, async () => {
      await work();
      await watch.when('settling', () => watch.isEven(PARTITIONS));
      assert.equal(watch.owned.size, running.length, 'a member has ended by itself');
    });
  const grow = (size: number) =>
    change(`the group grows to size ${size}`, () => {
      while (running.length < size) start();
    });
  const killCoordinator = async (meanwhile: () => unknown) => {
    const node = cluster.node((await listed(name)).coordinator);
    await meanwhile();
    await node.kill();
    await watch.when('settling without the broker', () => watch.isEven(PARTITIONS));
    await node.start();
  };

  beforeAll(async () => {
    await samsa('topic', 'create', name, '--partitions', String(PARTITIONS), '--replication-factor', '3');
    producer = produce(cluster.address, name);
    return () => Promise.all([end(running, 'kill'), producer.stop()]);
  });

  beforeEach(({ onTestFailed }) => {
    onTestFailed(() => {
      for (const member of started) console.log(`${member.name}: ${member.errors().slice(-2000)}`);
      for (const { member, at, kind, words } of watch.events) {
        if (kind !== 'read') console.log(`${at} ${member} ${kind} ${words}`);
      }
    });
  });

  for (const size of isShort ? [1, 4] : [1, 2, 3, 6, 9]) grow(size);
  change('the coordinating broker is killed while a member joins', () => killCoordinator(start));
  if (!isShort) {
    change('two members leave', () => end(running.slice(0, 2), 'leave'));
    change('a member of each client dies and is restarted', async () => {
      const victims = [...new Map(running.map((member) => [member.kind.split(' ')[0], member])).values()];
      await end(victims, 'kill');
      for (const { kind } of victims) start(kind);
    });
    change('the coordinating broker is killed after a member has died', () =>
      killCoordinator(() => end(running.slice(0, 1), 'kill')),
    );
    grow(10);
  }
  change('members leave until one is left', async () => {
    assert.equal((await listed(name)).type, name === 'classic' ? 'classic' : 'consumer');
    const last = running.find(({ kind }) => name !== 'mixed' || kind.endsWith('classic'));
    return end(
      running.filter((member) => member !== last),
      'leave',
    );
  });
  step(
    'each partition has one owner at a time, all records are read, and committed offsets never move backwards',
    async () => {
      const written = await producer.stop();
      await watch.when('reading all', () => watch.reads.size >= written);
      assert.equal((await listed(name)).type, name === 'consumer' ? 'consumer' : 'classic');
      await end(running, 'leave');
      const commits = await commitsOf(name);
      const again = [...watch.reads.values()].filter((times) => times > 1).length;
      const moves = watch.events.flatMap(({ kind, words }) => (kind === 'assigned' ? words : [])).length;
      console.log(`${written} records, ${again} redelivered; ${moves} assignments; ${commits.length} commits`);
      assert.ok(commits.length >= PARTITIONS);
      assert.deepEqual([...findDoubles(watch.events), ...findBackwards(commits)], []);
    },
  );
});
