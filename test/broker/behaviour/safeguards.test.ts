/**
 * Tests the safeguards of docs/reference/differences.md with KafkaJS and the CLI, each with the setting that restores
 * Kafka's behavior. The tests beside each safeguard use raw requests or Samsa's own client.
 */
import { CompressionTypes, Kafka, type KafkaConfig, logLevel, Partitioners } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { Reject, startBroker, startCluster } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';
import { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const MIB = 1024 * 1024;
const topic = 'orders';

function kafkajs(port: number, config: Partial<KafkaConfig> = {}): Kafka {
  return new Kafka({
    brokers: [`127.0.0.1:${port}`],
    logLevel: logLevel.NOTHING,
    connectionTimeout: NEVER_MS,
    authenticationTimeout: NEVER_MS,
    requestTimeout: NEVER_MS,
    retry: { retries: 0 },
    ...config,
  });
}

async function connected<Client extends { connect(): Promise<void>; disconnect(): Promise<void> }>(client: Client) {
  onTestFinished(() => client.disconnect());
  await client.connect();
  return client;
}

function producerOf(kafka: Kafka) {
  return connected(kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner }));
}

/** Runs `samsa` with the space-separated arguments, and expects it to succeed. */
async function run(port: number, command: string, stdin = ''): Promise<void> {
  expect(await cli(port, command.split(' '), { stdin })).toMatchObject({ code: 0 });
}

describe('the disk reserve', () => {
  async function start(fs: MemoryFileSystem, reserveBytes: number) {
    const set = ['log.dirs=/data', 'listeners=PLAINTEXT://127.0.0.1:0', `samsa.log.dir.reserve.bytes=${reserveBytes}`];
    const broker = await Broker.start({ config: loadBrokerConfig({ set }).config, logger: silentLogger, fs });
    onTestFinished(() => broker.stop());
    const { port } = broker.boundListeners[0]!;
    const producer = await producerOf(kafkajs(port));
    const send = (bytes: number) =>
      producer.send({ topic, timeout: NEVER_MS, messages: [{ value: Buffer.alloc(bytes) }] });
    return { broker, port, send };
  }

  /** KafkaJS uses a version of Produce that has no error messages. */
  async function refusalOf(port: number) {
    const client = await RawClient.connect(port);
    onTestFinished(() => client.close());
    const records = buildBatch([{ timestamp: Date.now(), key: null, value: null }]);
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
    const { responses } = await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
    return responses[0]!.partitionResponses[0]!.errorMessage;
  }

  it('stops kafkajs and is named in the error; at 0, its file is deleted and the records fit', async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 40 * MIB;
    const reserving = await start(fs, 2 * MIB);
    await run(reserving.port, `topic create ${topic}`);
    await reserving.send(1);
    await reserving.broker.stop();

    const { usableBytes } = await fs.space('/data');
    await fs.writeFile('/other', Buffer.alloc(usableBytes - 1.5 * MIB));
    const full = await start(fs, 2 * MIB);
    await expect(full.send(1)).rejects.toThrow('Disk error');
    expect(await refusalOf(full.port)).toContain('samsa.log.dir.reserve.bytes');
    await full.broker.stop();

    const { send } = await start(fs, 0);
    for (let count = 0; count < 4; count++) await send(MIB / 2);
  });
});

describe('limits', () => {
  it('kafkajs can send a batch above samsa.max.decompressed.batch.bytes once that is raised', async () => {
    const send = async (limit: number) => {
      const { port } = await startTestBroker({ 'samsa.max.decompressed.batch.bytes': String(limit) });
      const producer = await producerOf(kafkajs(port));
      const messages = [{ value: Buffer.alloc(20 * MIB) }];
      return producer.send({ topic, timeout: NEVER_MS, compression: CompressionTypes.GZIP, messages });
    };

    await expect(send(16 * MIB)).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' });
    expect(await send(32 * MIB)).toMatchObject([{ baseOffset: '0' }]);
  });

  it('kafkajs gets a new transactional ID once the CLI has raised samsa.coordinator.max.state.bytes', async () => {
    const key = 'samsa.coordinator.max.state.bytes';
    const { port } = await startTestBroker({ [key]: '1024', 'transaction.state.log.num.partitions': '1' });
    const commit = async (transactionalId: string) => {
      const kafka = kafkajs(port, { retry: { retries: 100 } });
      const producer = await connected(
        kafka.producer({ transactionalId, createPartitioner: Partitioners.DefaultPartitioner }),
      );
      const transaction = await producer.transaction();
      await transaction.send({ topic, timeout: NEVER_MS, messages: [{ value: transactionalId }] });
      await transaction.commit();
    };
    await commit('first');
    await commit('second');

    await expect(commit('third')).rejects.toMatchObject({ type: 'POLICY_VIOLATION' });
    // InitProducerId has no error message.
    expect((await cli(port, ['cluster'])).stdout).toContain(key);
    await commit('first');

    await run(port, `config set broker 1 ${key}=1000000`);
    await commit('third');
  });

  it("kafkajs can send a request that exceeds one client's share of queued.max.request.bytes", async () => {
    const limit = String(MIB);
    const { port } = await startTestBroker({ 'queued.max.request.bytes': limit, 'socket.request.max.bytes': limit });
    const messages = [{ value: Buffer.alloc(1_000_000) }];
    const producers = await Promise.all([1, 2, 3].map(() => producerOf(kafkajs(port))));
    await run(port, `topic create ${topic}`);

    const sent = await Promise.all(producers.map((each) => each.send({ topic, timeout: NEVER_MS, messages })));

    expect(sent.map(([result]) => result!.baseOffset).sort()).toEqual(['0', '1', '2']);
  });

  it('kafkajs is disconnected above max.connections, and connects without it', async () => {
    const lines: string[] = [];
    const limited = await startTestBroker({ 'max.connections': '0' }, undefined, lines);
    await expect(connected(kafkajs(limited.port).admin())).rejects.toThrow(/Closed connection|Connection error/);
    expect(lines.join('\n')).toContain('max.connections of 0 is reached');

    const { port } = await limited.restart({});
    const admin = await connected(kafkajs(port).admin());
    expect(await admin.listTopics()).toEqual([]);
  });
});

describe('what Samsa keeps longer than Kafka', () => {
  it("kafkajs's records outlast a clock jump until the CLI ends the grace period", async () => {
    class SkewedClock extends SystemClock {
      skewMs = 0;

      override now(): number {
        return super.now() + this.skewMs;
      }
    }
    const clock = new SkewedClock();
    const settings = { 'log.retention.check.interval.ms': '20', 'log.initial.task.delay.ms': '0' };
    const lines: string[] = [];
    const { port } = await startTestBroker(settings, undefined, lines, { clock });
    const producer = await producerOf(kafkajs(port));
    await producer.send({ topic, timeout: NEVER_MS, messages: [{ value: 'one' }] });
    const admin = await connected(kafkajs(port).admin());
    const logStart = async () => (await admin.fetchTopicOffsets(topic))[0]!.low;
    const command = 'config set broker default samsa.clock.jump.grace.ms=0';

    clock.skewMs = 8 * 24 * 3_600_000;
    await expect.poll(() => lines.join('\n')).toContain(`samsa ${command}`);
    expect(await logStart()).toBe('0');

    await run(port, command);
    await expect.poll(logStart).toBe('1');
  });

  it('a rejected job waits for its missing dead-letter topic until the CLI clears the name', async () => {
    await using broker = await startBroker();
    const jobs = broker.queue('jobs');
    const worker = jobs.process(() => Promise.reject(new Reject())).on('failed', () => {});
    await worker.ready();
    await run(broker.port, 'topic delete dlq.jobs --yes');
    await jobs.add('job');
    await expect.poll(async () => (await cli(broker.port, ['cluster'])).stdout).toContain('dlq.jobs');
    expect(await jobs.counts()).toMatchObject({ waiting: 1 });

    await run(broker.port, 'config set group jobs errors.deadletterqueue.topic.name=');

    await expect.poll(() => jobs.counts()).toEqual({ waiting: 0, active: 0, delayed: 0, dead: 0 });
  });

  it.each([
    { waits: true, keys: ['deleted', 'other'] },
    { waits: false, keys: ['other'] },
  ])(
    "with samsa.log.cleaner.wait.for.replicas=$waits and a replica down, kafkajs's keys end as $keys",
    { tags: 'long' },
    async ({ waits, keys }) => {
      const configs = { 'samsa.log.cleaner.wait.for.replicas': waits, 'log.cleaner.backoff.ms': 100 };
      await using cluster = await startCluster({ configs });
      const compacted = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0, 'delete.retention.ms': 1000 };
      await cluster.createTopic(topic, { replicationFactor: 3, configs: { ...compacted, 'segment.ms': 1000 } });
      const { leaderId } = (await cluster.getTopicMetadata(topic)).partitions[0]!;
      await cluster.stop(cluster.brokers.find(({ nodeId }) => nodeId !== leaderId)!.nodeId);
      const brokers = [cluster.brokers.find(({ nodeId }) => nodeId === leaderId)!.address];
      const producer = await producerOf(kafkajs(0, { brokers, retry: { retries: 100 } }));
      const write = async (key: string, value: string | null) => {
        const timestamp = String(cluster.clock.now());
        await producer.send({ topic, timeout: NEVER_MS, messages: [{ key, value, timestamp }] });
        await cluster.clock.advance(2000);
      };
      await write('deleted', 'old');
      await write('deleted', null);

      // Each pass of the cleaner removes the overwritten values of `other`. A tombstone can expire in its second pass.
      for (let pass = 0; pass < 4; pass++) {
        await write('other', `pass ${pass}`);
        const overwrite = async () => {
          await write('other', 'later');
          return (await cluster.records(topic)).map(({ value }) => String(value));
        };
        await expect.poll(overwrite).not.toContain(`pass ${pass}`);
      }

      const stored = await cluster.records(topic);
      expect([...new Set(stored.map(({ key }) => String(key)))]).toEqual(keys);
    },
  );
});

describe('authentication', () => {
  const SASL = {
    listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
  };

  it('a listener that refuses to start without a truststore admits kafkajs with one', async () => {
    const ca = authority();
    const pem = (text: string): string => text.replaceAll('\r\n', '\n');
    const own = ca.issue({ CN: 'broker' });
    const settings = {
      listeners: 'PLAINTEXT://127.0.0.1:0,SSL://localhost:0',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.certificate.chain': pem(own.cert),
      'ssl.keystore.key': pem(own.key),
      'ssl.client.auth': 'required',
    };
    const trusting = { ...settings, 'ssl.truststore.type': 'PEM', 'ssl.truststore.certificates': pem(ca.cert) };
    const started = await startTestBroker(trusting);
    const brokers = [`localhost:${started.broker.boundListeners[1]!.port}`];
    const ssl = { ca: ca.cert, ...ca.issue({ CN: 'alice' }) };
    const admin = await connected(kafkajs(0, { brokers, ssl }).admin());
    expect(await admin.listTopics()).toEqual([]);

    await expect(started.restart(settings)).rejects.toThrow('ssl.truststore.location');
  });

  it("Kafka's handler for unsigned tokens admits kafkajs", async () => {
    const own = 'listener.name.sasl_plaintext.oauthbearer.';
    const oauth = 'org.apache.kafka.common.security.oauthbearer.';
    const { broker } = await startTestBroker({
      ...SASL,
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      [`${own}sasl.jaas.config`]: `${oauth}OAuthBearerLoginModule required;`,
      [`${own}sasl.server.callback.handler.class`]: `${oauth}internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`,
    });
    const parts = [{ alg: 'none' }, { sub: 'alice', exp: Math.floor(Date.now() / 1000) + 3600 }];
    const value = `${parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')}.`;
    const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) } as const;

    const admin = await connected(kafkajs(broker.boundListeners[1]!.port, { sasl }).admin());
    expect(await admin.listTopics()).toEqual([]);
  });

  it.each([
    ['', 'is disconnected'],
    ['deleted-users', 'keeps producing'],
  ])('with the disabled safeguards "%s", kafkajs %s after the CLI deletes its user', async (disabled) => {
    const lines: string[] = [];
    const settings = { ...SASL, 'samsa.disabled.safeguards': disabled };
    const { broker, port } = await startTestBroker(settings, undefined, lines);
    await run(port, 'user add carol', 'one\n');
    const sasl = { mechanism: 'scram-sha-512', username: 'carol', password: 'one' } as const;
    const kafka = kafkajs(broker.boundListeners[1]!.port, { sasl });
    const producer = await producerOf(kafka);
    const canSend = () =>
      producer.send({ topic, timeout: NEVER_MS, messages: [{ value: 'one' }] }).then(
        () => true,
        () => false,
      );
    expect(await canSend()).toBe(true);

    await run(port, 'user remove carol');
    await expect(producerOf(kafka)).rejects.toThrow('authentication failed');

    await expect.poll(canSend).toBe(disabled !== '');
    expect(lines.join('\n').includes('samsa.disabled.safeguards=deleted-users')).toBe(disabled === '');
  });
});

describe('access to the topics of queues', () => {
  async function start(disabled: string) {
    const lines: string[] = [];
    const settings = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'samsa.disabled.safeguards': disabled,
    };
    const { port } = await startTestBroker(settings, undefined, lines);
    return { port, lines };
  }

  /** As an operator who may configure the group, but only read its dead-letter topic. */
  async function nameDeadLetterTopic(disabled: string) {
    const { port } = await start(disabled);
    await run(port, 'acl add --topic dlq.jobs --principal ANONYMOUS -o read');
    await run(port, 'acl add --cluster --principal ANONYMOUS -o describe');
    return cli(port, ['config', 'set', 'group', 'jobs', 'errors.deadletterqueue.topic.name=dlq.jobs']);
  }

  it('naming a dead-letter topic needs no right to it without the safeguard dead-letter-access', async () => {
    expect((await nameDeadLetterTopic('')).stderr).toContain('samsa.disabled.safeguards=dead-letter-access');
    expect(await nameDeadLetterTopic('dead-letter-access')).toMatchObject({ code: 0 });
  });

  /** As a tool that uses a dead-letter topic without ACLs, whose group has one. */
  async function writeDeadLetter(disabled: string) {
    const { port, lines } = await start(disabled);
    await run(port, 'topic create dlq.jobs');
    await run(port, 'config set group jobs errors.deadletterqueue.topic.name=dlq.jobs');
    await run(port, 'acl add --group jobs --principal worker -o read');
    await run(port, 'acl add --topic secret --principal worker -o read');
    const producer = await producerOf(kafkajs(port));
    const send = (to: string) => producer.send({ topic: to, timeout: NEVER_MS, messages: [{ value: 'one' }] });
    return { send, lines };
  }

  it('a dead-letter topic without ACLs is closed to kafkajs, and the audit log names the safeguard', async () => {
    const { send, lines } = await writeDeadLetter('');
    await expect(send('dlq.jobs')).rejects.toThrow('Topic authorization failed');
    await expect.poll(() => lines.join('\n')).toContain('samsa.disabled.safeguards=queue-acls');
  });

  it('without the safeguard queue-acls, it is open, but a topic with ACLs is not', async () => {
    const { send } = await writeDeadLetter('queue-acls');
    expect(await send('dlq.jobs')).toMatchObject([{ baseOffset: '0' }]);
    await expect(send('secret')).rejects.toThrow('Topic authorization failed');
  });
});
