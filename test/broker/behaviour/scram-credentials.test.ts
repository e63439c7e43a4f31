import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { requestsTo } from '../../support/controller.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { TestNode } from '../metadata/test-node.ts';

const SHA_256 = 1;
const SHA_512 = 2;
const upsertion = {
  name: 'alice',
  mechanism: SHA_256,
  iterations: 4096,
  salt: Buffer.from('salt'),
  saltedPassword: Buffer.alloc(32),
};
const { NONE, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE, UNACCEPTABLE_CREDENTIAL, UNSUPPORTED_SASL_MECHANISM } = ErrorCode;

async function alter(
  client: RawClient,
  upsertions: readonly Partial<typeof upsertion>[],
  deletions: readonly { name: string; mechanism: number }[] = [],
) {
  const { results } = await client.request(api.alterUserScramCredentials, 0, {
    deletions,
    upsertions: upsertions.map((each) => ({ ...upsertion, ...each })),
  });
  return results.map(({ user, errorCode, errorMessage }) => [user, errorCode, errorMessage]);
}

async function described(client: RawClient, ...users: string[]) {
  const { results } = await client.request(api.describeUserScramCredentials, 0, {
    users: users.map((name) => ({ name })),
  });
  return results.map(({ user, errorCode, credentialInfos }) => [user, errorCode, credentialInfos]);
}

describe('SCRAM credentials', () => {
  it('can be set and deleted per mechanism, and survive a restart', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    expect(await alter(client, [{}])).toEqual([['alice', NONE, null]]);
    expect(await alter(client, [{ mechanism: SHA_512, iterations: 8192, saltedPassword: Buffer.alloc(64) }])).toEqual([
      ['alice', NONE, null],
    ]);
    expect(await alter(client, [{ name: 'bob', salt: Buffer.alloc(1024) }])).toEqual([['bob', NONE, null]]);
    const deletion = { name: 'bob', mechanism: SHA_256 };
    expect(await alter(client, [], [deletion])).toEqual([['bob', NONE, null]]);
    const alice = [
      { mechanism: SHA_256, iterations: 4096 },
      { mechanism: SHA_512, iterations: 8192 },
    ];
    expect(await described(client)).toEqual([['alice', NONE, alice]]);
    expect(await described(client, 'alice', 'bob', 'carol', 'carol')).toEqual([
      ['alice', NONE, alice],
      ['bob', RESOURCE_NOT_FOUND, []],
      ['carol', DUPLICATE_RESOURCE, []],
    ]);
    expect(await described(await (await samsa.restart()).connect())).toEqual([['alice', NONE, alice]]);
  });

  // Error codes match Kafka's ScramControlManager.
  it.each<[Partial<typeof upsertion>, number, RegExp]>([
    [{ name: '' }, UNACCEPTABLE_CREDENTIAL, /no user name/],
    [{ mechanism: 3 }, UNSUPPORTED_SASL_MECHANISM, /^3 .*SCRAM-SHA-256/],
    [{ iterations: 4095 }, UNACCEPTABLE_CREDENTIAL, /4095 .*4096 to 16384/],
    [{ iterations: 16385 }, UNACCEPTABLE_CREDENTIAL, /16385 .*4096 to 16384/],
    [{ saltedPassword: Buffer.alloc(1) }, UNACCEPTABLE_CREDENTIAL, /salted password of 1 bytes.* 32/],
    [{ mechanism: SHA_512 }, UNACCEPTABLE_CREDENTIAL, /salted password of 32 bytes.* 64/],
    [{ salt: Buffer.alloc(1025) }, UNACCEPTABLE_CREDENTIAL, /salt of 1025 bytes.* 1024/],
  ])('are rejected if a field is invalid: case %#', async (change, errorCode, message) => {
    const client = await (await startTestBroker()).connect();
    expect(await alter(client, [change])).toEqual([
      [change.name ?? 'alice', errorCode, expect.stringMatching(message)],
    ]);
    expect(await described(client)).toEqual([]);
  });

  it('can be altered only once per user in a request; other users in the request are unaffected', async () => {
    const client = await (await startTestBroker()).connect();
    const twice = (user: string) => expect.stringContaining(`more than one change for user '${user}'`);
    expect(await alter(client, [{}, { name: 'bob' }, { mechanism: SHA_512 }])).toEqual([
      ['alice', DUPLICATE_RESOURCE, twice('alice')],
      ['bob', NONE, null],
    ]);
    const deletion = { name: 'bob', mechanism: SHA_256 };
    expect(await alter(client, [{ name: 'bob', iterations: 5000 }], [deletion])).toEqual([
      ['bob', DUPLICATE_RESOURCE, twice('bob')],
    ]);
    expect(await alter(client, [], [{ name: 'nobody', mechanism: SHA_256 }])).toEqual([
      // Canonical's Kafka operator matches the words before the colon.
      [
        'nobody',
        RESOURCE_NOT_FOUND,
        expect.stringMatching(/delete a user credential that does not exist: 'nobody'.*SCRAM-SHA-256/),
      ],
    ]);
    expect(await described(client)).toEqual([['bob', NONE, [{ mechanism: SHA_256, iterations: 4096 }]]]);
  });
});

describe('a SCRAM credential', () => {
  let test: TestNode;
  beforeEach(async () => {
    test = new TestNode();
    await test.startBroker();
  });
  afterEach(async () => {
    await test.node.close();
    test.remove();
  });

  it('verifies the example client proof from RFC 7677 and returns the matching server signature', async () => {
    const salt = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64');
    const saltedPassword = pbkdf2Sync('pencil', salt, 4096, 32, 'sha256');
    await requestsTo(test.node.controller).alterScramCredentials({
      deletions: [],
      upsertions: [{ name: 'user', mechanism: SHA_256, iterations: 4096, salt, saltedPassword }],
    });
    const [credential] = test.node.image().scramCredentials.values();
    const nonce = 'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0';
    const authMessage = `n=user,r=rOprNGfwEbeRWgbNEkqO,${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,${nonce}`;
    const signature = (key: Buffer) => createHmac('sha256', key).update(authMessage).digest();
    expect(signature(credential!.serverKey).toString('base64')).toBe('6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=');
    const proof = Buffer.from('dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=', 'base64');
    const clientSignature = signature(credential!.storedKey);
    const clientKey = proof.map((byte, i) => byte ^ clientSignature[i]!);
    expect(createHash('sha256').update(clientKey).digest()).toEqual(credential!.storedKey);
  });
});
