/**
 * Java and librdkafka consumers change from the classic protocol to the consumer protocol and back, in a rolling restart
 * while a producer writes. Every record must be read, each partition must have one owner at a time, and no member may
 * be fenced.
 *
 *   `--short` runs only the cooperative group.
 */
import assert from 'node:assert/strict';
import { beforeAll, describe } from 'vitest';
import { type Command, outputOf, samsaCommand } from '../../harness/commands.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { isShort, step, useBroker } from '../../harness/suite.ts';
import { findDoubles, installMembers, type Member, produce, startMember, Watch } from './members.ts';

type Client = 'java' | 'librdkafka';
type Protocol = 'classic' | 'consumer';

const CLIENTS: readonly Client[] = ['java', 'librdkafka', 'librdkafka', 'java'];
const PARTITIONS = 12;
/** The values of `MemberType` in ConsumerGroupDescribe (KIP-1099). */
const MEMBER_TYPES: Record<Protocol, number> = { classic: 0, consumer: 1 };

const COOPERATIVE: Record<Client, string> = {
  java: 'partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor',
  librdkafka: 'partition.assignment.strategy=cooperative-sticky',
};

let programs: Record<Client, Command>;
beforeAll(() => {
  programs = installMembers(...CLIENTS);
});

const broker = await useBroker();
const samsa = (...args: string[]) => outputOf(samsaCommand(...args, '-b', broker.address, '--json'));

describe.each(isShort ? ['cooperative'] : ['cooperative', 'eager', 'static'])('%s', (name) => {
  const watch = new Watch();
  const running: Member[] = [];
  let numStarted = 0;
  let producer: ReturnType<typeof produce>;

  const start = (index: number, protocol: Protocol) => {
    const client = CLIENTS[index]!;
    const settings = [`group.protocol=${protocol}`];
    if (name === 'static') settings.push(`group.instance.id=instance-${index}`);
    if (name !== 'eager' && protocol === 'classic') settings.push(COOPERATIVE[client]);
    const command: Command = [...programs[client], broker.address, name, name, ...settings];
    running[index] = startMember(`${++numStarted} (${client} ${protocol})`, watch, command);
  };
  const settle = async () => {
    await watch.when('settling', () => watch.isEven(PARTITIONS));
    assert.equal(watch.owned.size, CLIENTS.length, running.map((member) => member.errors()).join('\n'));
    const numRead = watch.reads.size;
    await watch.when('reading on', () => watch.reads.size > numRead + PARTITIONS);
  };
  const typeOfGroup = async () => {
    const groups: { group: string; type: string }[] = JSON.parse(await samsa('group', 'list'));
    return groups.find(({ group }) => group === name)!.type;
  };
  const countMembers = async (protocol: Protocol) => {
    const { groups } = await requesterOf(broker.address)('ConsumerGroupDescribe', 1, { groupIds: [name] });
    return groups[0]!.members.filter(({ memberType }) => memberType === MEMBER_TYPES[protocol]).length;
  };

  beforeAll(async () => {
    await samsa('topic', 'create', name, '--partitions', String(PARTITIONS));
    producer = produce(broker.address, name);
    return () => Promise.all([...running.map((member) => member.kill()), producer.stop()]);
  });

  step('the group starts with the classic protocol', async () => {
    for (const index of CLIENTS.keys()) start(index, 'classic');
    await settle();
    assert.equal(await typeOfGroup(), 'classic');
  });
  for (const protocol of ['consumer', 'classic'] as const) {
    step(`the members change to the ${protocol} protocol, one at a time`, async () => {
      for (const index of CLIENTS.keys()) {
        // The successor starts at once, so it usually joins during the rebalance that its predecessor has caused.
        await running[index]!.leave();
        start(index, protocol);
        await settle();
        const isMixed = index < CLIENTS.length - 1;
        if (isMixed) assert.equal(await countMembers(protocol), index + 1, `members described as ${protocol}`);
      }
      assert.equal(await typeOfGroup(), protocol);
    });
  }
  step('all records are read, each partition has one owner at a time, and no member is fenced', async () => {
    const written = await producer.stop();
    await watch.when('reading all', () => watch.reads.size >= written);
    await Promise.all(running.map((member) => member.leave()));
    const again = [...watch.reads.values()].filter((times) => times > 1).length;
    console.log(`${written} records, ${again} redelivered`);
    assert.deepEqual(findDoubles(watch.events), []);
    assert.deepEqual(
      watch.events.filter(({ kind, words }) => kind === 'lost' && words.length > 0),
      [],
    );
  });
});
