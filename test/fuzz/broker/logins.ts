/** Fuzzes each SASL mechanism and TLS by corrupting one step of a valid exchange. */
import { sign } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { saltPassword, scramMechanism } from '../../../protocol/sasl/scram.ts';
import { ScramClient } from '../../../src/client/connection/scram-client.ts';
import { framed } from '../../broker/network/framed.ts';
import * as api from '../../support/apis.ts';
import { AUDIENCE, ISSUER } from '../../support/identity-provider.ts';
import { encodeFrame, type RawClient } from '../../support/raw-client.ts';
import { STRINGS } from '../corpus/values.ts';
import { damagedJson } from '../json.ts';
import { type FuzzRandom, inTime } from '../support.ts';
import { type BrokerProcess, PASSWORD } from './broker-process.ts';

const SCRAM = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
const salt = Buffer.from('salt');
const withUsers = new WeakSet<BrokerProcess>();

async function addUsers(broker: BrokerProcess): Promise<void> {
  if (withUsers.has(broker)) return;
  const admin = await broker.connect();
  for (const [index, name] of SCRAM.entries()) {
    const saltedPassword = saltPassword(scramMechanism(name), PASSWORD, salt, 4096);
    const upsertions = [{ name: 'alice', mechanism: index + 1, iterations: 4096, salt, saltedPassword }];
    await admin.request(api.alterUserScramCredentials, 0, { upsertions });
  }
  admin.close();
  withUsers.add(broker);
}

/** Replaces, repeats or drops one delimited field of a SASL message, or corrupts its bytes. */
function damagedText(random: FuzzRandom, text: string): Buffer {
  if (random.oneIn(3)) return random.mutated(Buffer.from(text));
  const parts = text.split(/([^\w+/-])/);
  const at = random.below(parts.length);
  parts[at] = random.one([random.one(STRINGS), '', parts[at]!.repeat(2), `${parts[at]},tokenauth=true`, '=2C=3']);
  return Buffer.from(parts.join(''));
}

/** Builds a token with a valid signature, so that its unusual claims get past signature verification. */
function token(broker: BrokerProcess, random: FuzzRandom): string {
  const part = (value: object, odds: number) =>
    Buffer.from(random.oneIn(odds) ? damagedJson(random, value) : JSON.stringify(value)).toString('base64url');
  const claims = { iss: ISSUER, aud: [AUDIENCE], sub: 'alice', scope: 'a b', iat: 1, nbf: 1, exp: 4_000_000_000 };
  const signed = `${part({ alg: 'ES256', kid: broker.key.kid, typ: 'JWT' }, 4)}.${part(claims, 2)}`;
  const signature = sign('sha256', Buffer.from(signed), { key: broker.key.privateKey, dsaEncoding: 'ieee-p1363' });
  return `${signed}.${signature.toString('base64url')}`;
}

/** Rejects with "connection closed" if authentication fails. */
async function logIn(broker: BrokerProcess, random: FuzzRandom, client: RawClient): Promise<void> {
  const mechanism = random.one(['PLAIN', 'OAUTHBEARER', 'OAUTHBEARER', ...SCRAM] as const);
  // After a version 0 handshake, SASL messages are raw frames without a header.
  const version = random.oneIn(5) ? 0 : 1;
  const step = async (text: string): Promise<string> => {
    const authBytes = random.oneIn(2) ? damagedText(random, text) : Buffer.from(text);
    if (version === 0) return String(await client.sendFrame(authBytes));
    const response = await client.request(api.saslAuthenticate, random.below(3), { authBytes });
    if (response.errorCode === -1) throw new Error(`UNKNOWN_SERVER_ERROR for ${mechanism}: ${response.errorMessage}`);
    return String(response.authBytes);
  };
  await client.request(api.saslHandshake, version, { mechanism: random.oneIn(20) ? random.one(STRINGS) : mechanism });
  if (mechanism === 'PLAIN') await step(`alice\0alice\0${PASSWORD}`);
  else if (mechanism === 'OAUTHBEARER') {
    const refusal = await step(`n,a=alice,\x01auth=Bearer ${token(broker, random)}\x01trace=1\x01\x01`);
    if (refusal !== '') await step('\x01');
  } else {
    const scram = new ScramClient(mechanism, 'alice', PASSWORD, 'nonce');
    const serverFirst = await step(scram.first());
    await step(/^r=nonce[^,]/.test(serverFirst) ? scram.final(serverFirst) : 'c=biws,r=nonce,p=AAAA');
  }
  await client.request(api.metadata, 12, { topics: [] });
  broker.count(`logins with ${mechanism}`);
}

export async function sasl(broker: BrokerProcess, random: FuzzRandom): Promise<void> {
  await addUsers(broker);
  for (let count = 0; count < 10; count++) {
    const client = await broker.connect('SASL_PLAINTEXT');
    const logInTwice = async () => {
      await logIn(broker, random, client);
      await logIn(broker, random, client);
    };
    const refused = client.closed.then(() => broker.count('refused logins'));
    await inTime('the login', Promise.race([refused, logInTwice()]))
      .catch((failure) => {
        if (failure.message !== 'connection closed') throw failure;
      })
      .finally(() => client.close());
  }
}

const TLS_HEADER_BYTES = 5;

/** Corrupts the first TLS record in `bytes`, keeping the record and handshake message lengths valid. */
function damagedRecord(random: FuzzRandom, bytes: Buffer): Buffer {
  if (random.oneIn(5)) return random.mutated(bytes);
  const end = TLS_HEADER_BYTES + bytes.readUInt16BE(3);
  const record = (body: Buffer) => Buffer.from([...bytes.subarray(0, 3), body.length >> 8, body.length, ...body]);
  let body = bytes.subarray(TLS_HEADER_BYTES, end);
  if (!random.oneIn(4)) body = random.mutated(body);
  if (bytes[0] === 22 && body.length >= 4) body.writeUIntBE(body.length - 4, 1, 3);
  const cut = random.below(body.length);
  const records = random.one([[body], [body], [body, body], [body.subarray(0, cut), body.subarray(cut)]]);
  return Buffer.concat([...records.map(record), bytes.subarray(end)]);
}

export async function tls(broker: BrokerProcess, random: FuzzRandom): Promise<void> {
  const socket = connect(broker.ports.SSL!, '127.0.0.1').on('error', () => {});
  const closed = new Promise((resolve) => socket.on('close', resolve));
  // The first write is the TLS ClientHello, the second completes the handshake, and the third contains Kafka requests.
  let writesLeft = random.below(4);
  const between = new Duplex({
    read() {},
    write(bytes: Buffer, _, done) {
      if (writesLeft-- === 0) socket.end(damagedRecord(random, bytes));
      else if (socket.writable) socket.write(bytes);
      done();
    },
  });
  socket.on('data', (bytes) => between.push(bytes));
  const client = connectTls({
    socket: between,
    rejectUnauthorized: false,
    servername: 'localhost',
    maxVersion: random.one(['TLSv1.2', 'TLSv1.3']),
    ...(random.oneIn(3) ? broker.certificate : {}),
  });
  client.on('error', () => socket.end());
  const frame = framed(encodeFrame(api.apiVersions[0], 0, 1, {}));
  const stream = Buffer.concat([frame, random.mutated(frame)]);
  void once(client, 'secureConnect').then(
    () => {
      broker.count('TLS handshakes');
      client.write(stream, () => socket.end());
    },
    () => {},
  );
  await inTime('the TLS connection', closed).finally(() => client.destroy());
}
