import { createHmac } from 'node:crypto';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { scramMechanism } from '../../../../protocol/sasl/scram.ts';
import { MetadataCredentials } from '../../../../src/broker/security/sasl/scram-credentials.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';
import { requestsTo } from '../../../support/controller.ts';
import { TestNode } from '../../metadata/test-node.ts';

let test: TestNode;
beforeEach(async () => {
  test = new TestNode();
  await test.startBroker();
});
afterEach(async () => {
  await test.node.close();
  test.remove();
});

it.each([
  ['User:admin', 'admin'],
  ['Team:admin', undefined],
  [':admin', undefined],
])('a delegation token owned by %s authenticates its holder as user %s', async (owner, user) => {
  const requester = 'User:mallory';
  const { token } = await requestsTo(test.node.controller).createToken({
    owner,
    requester,
    renewers: [],
    maxLifetimeMs: -1,
  });
  const credentials = new MetadataCredentials({
    image: () => test.node.image(),
    tokenSecret: 'secret',
    random: seededRandom(1),
  });
  expect(credentials.token(scramMechanism('SCRAM-SHA-256'), token.tokenId)?.owner).toBe(user);
  const hmac = createHmac('sha512', 'secret').update(token.tokenId).digest('base64');
  expect(credentials.verifyToken(token.tokenId, hmac)?.owner).toBe(user);
});
