/** Each mistake, and its corrected twin. Every topic, group and client ID begins with `name`, which is unique. */

import type { ClientOptions, Library } from './actors.ts';
import type { Context } from './context.ts';

/** A value for all libraries, or one for each. */
type ByLibrary<T> = T | (Partial<Record<Library, T>> & { other: T });

interface Mistake {
  /** The finding. It must be the only one. */
  readonly code: ByLibrary<string>;
  /** Text that the finding must contain. */
  readonly says: ByLibrary<RegExp>;
  /** Whether it runs in both group protocols. */
  readonly isGroup?: boolean;
  /** Whether the finding lacks the client ID, and so is recognized by its text. */
  readonly isAnonymous?: boolean;
  /** Resolves once the mistake has been made, or once the twin has done its work. */
  run(context: Context): Promise<unknown>;
}

export function forLibrary<T extends string | RegExp>(value: ByLibrary<T>, library: Library): T {
  return typeof value === 'string' || value instanceof RegExp ? value : (value[library] ?? value.other);
}

const FOREVER = 1_000_000;

async function poisonPill({ isMistake, topic, seed, consume }: Context, onBad: 'retry' | 'restart') {
  await topic();
  await seed(['a', 'b', 'bad', 'c']);
  await consume({ commit: 'record', onBad: isMistake ? onBad : 'skip' }).when('record', isMistake ? 7 : 4);
}

async function schemaId({ isMistake, name, topic, produce, register }: Context, wrongValue: string) {
  await topic();
  const id = await register(`${name}-value`);
  await produce({ value: isMistake ? wrongValue : `00${id.toString(16).padStart(8, '0')}00` }).when('sent');
}

async function listener({ isMistake, topic, produce }: Context, wrong: ClientOptions, right: ClientOptions) {
  await topic();
  const producer = produce(isMistake ? wrong : right);
  if (!isMistake) await producer.when('sent');
}

export const MISTAKES: Record<string, Mistake> = {
  latest: {
    code: 'starts-at-latest',
    isGroup: true,
    says: { kafkajs: /the 3 records.*fromBeginning: true/, other: /the 3 records.*auto\.offset\.reset=earliest/ },
    async run({ isMistake, topic, seed, consume }) {
      await topic();
      await seed(['a', 'b', 'c']);
      const consumer = consume({ from: isMistake ? 'latest' : 'earliest' });
      if (!isMistake) await consumer.when('record', 3);
    },
  },
  // kafkajs and Java create the misspelled topic, and librdkafka does not.
  typo: {
    code: { librdkafka: 'missing-topic', other: 'empty-topic' },
    isGroup: true,
    says: /-odrers.*-orders/,
    async run({ isMistake, name, topic, seed, consume }) {
      await topic(1, `${name}-orders`);
      await seed(['a'], `${name}-orders`);
      const consumer = consume({ topics: isMistake ? `${name}-odrers` : `${name}-orders` });
      if (!isMistake) await consumer.when('record');
    },
  },
  crowded: {
    code: 'idle-consumers',
    isGroup: true,
    says: /1 of the 2 consumers/,
    async run({ isMistake, topic, consume, stable }) {
      await topic(isMistake ? 1 : 2);
      consume();
      consume();
      await stable(2);
    },
  },
  'shared-group': {
    code: 'mixed-subscriptions',
    isGroup: true,
    says: { kafkajs: /nobody reads.*groupId/, other: /group\.id/ },
    async run({ isMistake, name, topic, consume, stable }) {
      await Promise.all([topic(2), topic(2, `${name}-payments`)]);
      consume();
      consume({ topics: `${name}-payments`, group: isMistake ? name : `${name}-payments` });
      await stable(isMistake ? 2 : 1);
    },
  },
  uncommitted: {
    code: 'open-transaction',
    isGroup: true,
    says: /in group .* from offset 1 .* has disconnected/,
    async run({ isMistake, name, topic, seed, consume, produce }) {
      await topic();
      await seed(['a']);
      const consumer = consume();
      await consumer.when('record');
      await produce({ transaction: name, end: isMistake ? 'abandon' : 'commit' }).when('done');
      if (!isMistake) await consumer.when('record', 2);
    },
  },
  slow: {
    code: 'slow-handler',
    isGroup: true,
    says: { kafkajs: /\(6 s\).*heartbeat\(\)/, other: /max\.poll\.interval\.ms \(6 s\)/ },
    async run({ isMistake, topic, seed, consume }) {
      await topic();
      await seed(['a', 'b']);
      await consume({ workMs: 8000, timeoutMs: isMistake ? 6000 : 60_000, commit: 'record' }).when('record', 2);
    },
  },
  churn: {
    code: 'rebalance-loop',
    isGroup: true,
    says: /-job/,
    async run({ isMistake, name, topic, consume, stable }) {
      await topic(2);
      consume();
      await stable(1);
      const group = isMistake ? name : `${name}-jobs`;
      for (let i = 0; i < 5; i++) {
        const visitor = consume({ id: `${name}-job`, group });
        await stable(isMistake ? 2 : 1, group);
        await visitor.stop();
      }
    },
  },
  retrying: { code: 'poison-pill', isGroup: true, says: /-p 0 -o 2 -c 1/, run: (test) => poisonPill(test, 'retry') },
  crashing: { code: 'poison-pill', isGroup: true, says: /-p 0 -o 2 -c 1/, run: (test) => poisonPill(test, 'restart') },
  forgetful: {
    code: 'never-commits',
    isGroup: true,
    says: { kafkajs: /autoCommit/, other: /enable\.auto\.commit/ },
    async run({ isMistake, topic, seed, consume }) {
      await topic();
      await seed(['a', 'b', 'c']);
      await consume({ commit: isMistake ? 'never' : 'auto' }).when('record', 3);
    },
  },
  hung: {
    code: 'stalled-consumer',
    isGroup: true,
    says: /has been at offset 0 of /,
    async run({ isMistake, name, topic, seed, consume, admin }) {
      await topic();
      await seed(['a', 'b', 'c']);
      // librdkafka keeps fetching while its handler hangs, which in a new group looks like never committing.
      await admin.setOffsets({ groupId: name, topic: name, partitions: [{ partition: 0, offset: '0' }] });
      await consume({ commit: 'record', workMs: isMistake ? FOREVER : 0 }).when('record', isMistake ? 1 : 3);
    },
  },
  impatient: {
    code: 'request-failed',
    says: {
      kafkajs: /INVALID_SESSION_TIMEOUT.*Set sessionTimeout/,
      other: /INVALID_SESSION_TIMEOUT.*Set session\.timeout\.ms/,
    },
    async run({ isMistake, topic, seed, consume }) {
      await topic();
      await seed(['a']);
      const timeoutMs = isMistake ? 4000 : 30_000;
      const consumer = consume({ timeoutMs, sessionMs: timeoutMs });
      if (!isMistake) await consumer.when('record');
    },
  },
  expired: {
    code: 'deleted-before-read',
    isGroup: true,
    says: /has missed 90 records/,
    async run({ isMistake, name, topic, seed, consume, admin }) {
      await topic();
      await seed(Array.from({ length: 100 }, String));
      await admin.setOffsets({ groupId: name, topic: name, partitions: [{ partition: 0, offset: '5' }] });
      await admin.deleteTopicRecords({ topic: name, partitions: [{ partition: 0, offset: isMistake ? '95' : '5' }] });
      await consume().when('record', 5);
    },
  },
  hashes: {
    code: 'key-split',
    says: { kafkajs: /DefaultPartitioner/, other: /partitioner=murmur2_random/ },
    async run({ isMistake, library, topic, produce }) {
      await topic(6);
      await produce({ count: 20, isKeyed: true, hash: 'murmur2' }).when('sent', 20);
      const other = { count: 20, isKeyed: true, hash: isMistake ? 'other' : 'murmur2' } as const;
      await produce(other, library === 'java' ? 'librdkafka' : library).when('sent', 20);
    },
  },
  twins: {
    code: 'producer-fenced',
    says: { kafkajs: /a second producer.*transactionalId/, other: /a second producer.*transactional\.id/ },
    async run({ isMistake, name, topic, produce }) {
      await topic();
      const first = produce({ transaction: name, count: FOREVER, pauseMs: 1000 });
      await first.when('sent');
      await produce({ transaction: isMistake ? name : `${name}-second`, count: FOREVER, pauseMs: 1000 }).when('sent');
      await (isMistake ? first.when('error') : first.when('sent', first.count('sent') + 2));
    },
  },
  huge: {
    code: 'record-rejected',
    says: /It has 200\d\d bytes, and max\.message\.bytes of the topic is 10000\b/,
    async run({ isMistake, name, topic, produce }) {
      await topic(1, name, { 'max.message.bytes': '10000' });
      await produce({ size: isMistake ? 20_000 : 5000 }).when(isMistake ? 'error' : 'sent');
    },
  },
  plain: { code: 'missing-schema-id', says: /plain\S*-value/, run: (test) => schemaId(test, '7b7d') },
  foreign: { code: 'unknown-schema-id', says: /schema ID 4242/, run: (test) => schemaId(test, '000000109200') },
  wasteful: {
    code: 'producer-per-record',
    says: /single record/,
    async run({ isMistake, topic, produce }) {
      await topic();
      await produce({ count: 12, isPerRecord: isMistake }).when('done');
    },
  },
  chatty: {
    code: 'commit-per-record',
    isGroup: true,
    says: /times per second/,
    async run({ isMistake, topic, seed, consume }) {
      await topic();
      await seed(Array.from({ length: 3000 }, String));
      const consumer = consume({ commit: isMistake ? 'record' : 'batch', workMs: isMistake ? 4 : 0 });
      await consumer.when('record', isMistake ? 200 : 3000);
    },
  },
  // TLS fails before a client has sent its ID.
  'with-tls': {
    code: 'wrong-listener',
    says: /A client .* with TLS to the listener PLAINTEXT/,
    isAnonymous: true,
    run: (test) => listener(test, { tls: test.ca }, { tls: test.ca, address: test.addresses.SSL }),
  },
  'without-tls': {
    code: 'wrong-listener',
    says: /A client .* without TLS to the listener SSL/,
    isAnonymous: true,
    run: (test) => listener(test, { address: test.addresses.SSL }, {}),
  },
  'with-sasl': {
    code: 'wrong-listener',
    // Java sends its name only after authentication, so it gets neutral advice.
    says: {
      kafkajs: /with SASL .*no sasl option/,
      java: /with SASL .*no SASL in the client/,
      other: /with SASL .*security\.protocol=PLAINTEXT/,
    },
    run: (test) => listener(test, { sasl: 'secret' }, { sasl: 'secret', address: test.addresses.SASL_PLAINTEXT }),
  },
  'without-sasl': {
    code: 'wrong-listener',
    says: { kafkajs: /without SASL .*sasl: \{/, other: /without SASL .*sasl\.mechanism/ },
    run: (test) => listener(test, { address: test.addresses.SASL_PLAINTEXT }, {}),
  },
  password: {
    code: 'request-failed',
    says: /SASL_AUTHENTICATION_FAILED.*Check the user name/,
    run(test) {
      const address = test.addresses.SASL_PLAINTEXT;
      return listener(test, { sasl: 'guess', address }, { sasl: 'secret', address });
    },
  },
  // The twins connect through a port mapping, as with Docker.
  'lost-producer': {
    code: 'unreachable-address',
    says: /advertised address 127\.0\.0\.1:\d+/,
    run: (test) => listener(test, { address: test.addresses.BROKEN }, { address: test.addresses.MAPPED }),
  },
  'lost-consumer': {
    code: 'unreachable-address',
    isGroup: true,
    says: /advertised address 127\.0\.0\.1:\d+/,
    async run({ isMistake, addresses, topic, seed, consume }) {
      await topic();
      await seed(['a']);
      const consumer = consume({ address: isMistake ? addresses.BROKEN : addresses.MAPPED });
      if (!isMistake) await consumer.when('record');
    },
  },
};
