import { expect, onTestFinished, test } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { saltPassword, scramMechanism } from '../../../protocol/sasl/scram.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { eventually } from '../../support/eventually.ts';
import { hasSecondAddress } from '../../support/platform.ts';
import { encodeFrame, RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const CONVERSATIONS = 1000;
/** The topic name that unauthenticated clients use when they try to create a topic. */
const STOLEN = 'stolen';

function sized(frame: Buffer): Buffer {
  const size = Buffer.alloc(4);
  size.writeInt32BE(frame.length);
  return Buffer.concat([size, frame]);
}

/** Returns the frames from which random SASL exchanges are built. None of them contains a valid token. */
function pieces(random: Random): Buffer[] {
  const frames: Buffer[] = [];
  const add = (frame: Buffer): void => void frames.push(frame);
  for (const version of [0, 1]) {
    for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'GSSAPI', '']) {
      add(encodeFrame(api.saslHandshake[0], version, 1, { mechanism }));
    }
  }
  const tokens = [
    '',
    '\0\0',
    '\0alice\0',
    '\0alice\0wrong',
    'bob\0alice\0wrong',
    '\0\0\0\0',
    'n,,n=alice,r=abc',
    'n,a=bob,n=alice,r=abc',
    'n,,n=nobody,r=abc,tokenauth=true',
    'y,,n=alice,r=abc',
    'c=biws,r=abc,p=',
    `c=biws,r=abc,p=${random.bytes(32).toString('base64')}`,
  ].map((text) => Buffer.from(text));
  for (const authBytes of tokens) {
    add(authBytes);
    for (const version of [0, 1, 2]) add(encodeFrame(api.saslAuthenticate[0], version, 2, { authBytes }));
  }
  const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
  for (const version of [0, 3, 4]) add(encodeFrame(api.apiVersions[0], version, 3, software));
  add(encodeFrame(api.metadata[0], 12, 4, { topics: null }));
  const topics = [{ name: STOLEN, numPartitions: 1, replicationFactor: 1 }];
  for (let i = 0; i < 20; i++) add(encodeFrame(api.createTopics[0], 7, 5, { topics }));
  return frames;
}

/** Builds a random exchange: a few frames, occasionally corrupted, split into one or more socket writes. */
function conversation(random: Random, frames: readonly Buffer[]): Buffer[] {
  const pick = (below: number): number => Math.floor(random.float() * below);
  const chosen = Array.from({ length: 1 + pick(6) }, () => {
    const frame = Buffer.from(frames[pick(frames.length)]!);
    if (pick(4) === 0 && frame.length > 0) for (let i = 0; i <= pick(4); i++) frame[pick(frame.length)] = pick(256);
    return sized(pick(10) === 0 ? frame.subarray(0, pick(frame.length + 1)) : frame);
  });
  return pick(2) === 0 ? chosen : [Buffer.concat(chosen)];
}

test('random, corrupt or premature SASL messages never authenticate a client or crash the broker', async () => {
  const lines: string[] = [];
  const { broker, connect } = await startTestBroker(
    {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL://127.0.0.1:0',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.sasl.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice\'s";',
      'listener.name.sasl.connections.max.reauth.ms': '60000',
      'connection.failed.authentication.delay.ms': '0',
      'delegation.token.secret.key': 'secret',
    },
    undefined,
    lines,
  );
  const admin = await connect('PLAINTEXT');
  const mechanism = scramMechanism('SCRAM-SHA-256');
  const salt = Buffer.from('salt');
  const saltedPassword = saltPassword(mechanism, "alice's", salt, 4096);
  const alice = { name: 'alice', mechanism: mechanism.type, iterations: 4096, salt, saltedPassword };
  await admin.request(api.alterUserScramCredentials, 0, { deletions: [], upsertions: [alice] });
  const { port } = broker.boundListeners.find(({ name }) => name === 'SASL')!;
  const random = seededRandom(20261125);
  const frames = pieces(random);
  const one = async (): Promise<void> => {
    const client = await RawClient.connect(port);
    for (const bytes of conversation(random, frames)) client.sendBytes(bytes);
    // Half-close the socket. The broker must then close the connection, regardless of what it has received.
    client.socket.end();
    await client.closed;
  };
  for (let begun = 0; begun < CONVERSATIONS; begun += 20) await Promise.all(Array.from({ length: 20 }, one));

  const { topics } = await admin.request(api.metadata, 12, { topics: null });
  expect(topics).toEqual([]);
  expect(lines.filter((line) => /^failed to | failed$/.test(line))).toEqual([]);
  const known = await connect('SASL');
  await known.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  const right = { authBytes: Buffer.from("\0alice\0alice's") };
  expect((await known.request(api.saslAuthenticate, 2, right)).errorCode).toBe(ErrorCode.NONE);
  expect((await known.request(api.metadata, 12, { topics: [] })).brokers).toHaveLength(1);
});

test('each failed authentication is logged, and once 64 failures from one address are awaiting a response, even a correct password from that address is delayed', async ({
  skip,
}) => {
  skip(!hasSecondAddress, 'needs 127.0.0.2');
  const lines: string[] = [];
  const clock = new StoppedClock();
  const { broker } = await startTestBroker(
    {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL://127.0.0.1:0',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="right";',
    },
    undefined,
    lines,
    { clock },
  );
  const { port } = broker.boundListeners.find(({ name }) => name === 'SASL')!;
  const begin = async (version: number, localAddress?: string): Promise<RawClient> => {
    const client = await RawClient.connect(port, undefined, localAddress);
    onTestFinished(() => client.close());
    await client.request(api.saslHandshake, version, { mechanism: 'PLAIN' });
    return client;
  };
  const guessers = await Promise.all(Array.from({ length: 64 }, () => begin(0)));
  for (const client of guessers) client.sendBytes(sized(Buffer.from('\0alice\0wrong')));
  await eventually(async () => {
    const failed = (await broker.metrics()).find(({ name }) => name.endsWith('_failed_authentication_total'));
    expect([...failed!.samples]).toMatchObject([{ value: 64 }]);
  });
  for (const { socket } of guessers) socket.resetAndDestroy();

  const right = { authBytes: Buffer.from('\0alice\0right') };
  const confirmed: string[] = [];
  const authenticate = async (client: RawClient): Promise<void> => {
    const { errorCode } = await client.request(api.saslAuthenticate, 2, right);
    if (errorCode === ErrorCode.NONE) confirmed.push(client.socket.localAddress!);
  };
  const postponed = authenticate(await begin(1));
  await authenticate(await begin(1, '127.0.0.2'));
  expect(confirmed).toEqual(['127.0.0.2']);
  await clock.advance(200);
  await postponed;
  expect(confirmed).toEqual(['127.0.0.2', '127.0.0.1']);
  expect(lines.filter((line) => line.includes('SASL authentication failed'))).toHaveLength(64);
});
