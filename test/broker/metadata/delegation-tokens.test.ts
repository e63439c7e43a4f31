import { createHmac } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  createToken,
  expireToken,
  isOwnerOrRenewer,
  renewToken,
} from '../../../src/broker/metadata/control/token-control.ts';
import { ImageBuilder } from '../../../src/broker/metadata/image/image-builder.ts';
import { metadataRecord } from '../../../src/broker/metadata/image/records.ts';
import { securityRecords } from '../../../src/broker/metadata/image/security-records.ts';
import type { MetadataNode } from '../../../src/broker/metadata/metadata-node.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { requestsTo } from '../../support/controller.ts';
import { config, TestNode } from './test-node.ts';

const HOUR = 3_600_000;
const alice = { owner: 'User:alice', requester: 'User:alice', renewers: ['User:bob'], maxLifetimeMs: -1 };

let test: TestNode;
let node: MetadataNode;
beforeEach(async () => {
  test = new TestNode();
  node = await test.startBroker();
});
afterEach(async () => {
  await node.close();
  test.remove();
});

const tokens = () => [...securityRecords(node.image()).tokens.values()];

it('delegation tokens are unsupported before metadata.version 3.6-IV2', async () => {
  const builder = new ImageBuilder(node.image());
  builder.replay(metadataRecord('FeatureLevelRecord', 0, { name: 'metadata.version', featureLevel: 13 }));
  const { image } = builder.build(node.image());
  const change = { principal: 'User:alice', hmac: Buffer.alloc(64), periodMs: HOUR };
  const ports = { config, random: seededRandom(1), clock: test.clock };
  const refused = expect.objectContaining({ error: 'UNSUPPORTED_VERSION' });
  expect(() => createToken(image, ports, alice)).toThrow(refused);
  expect(() => renewToken(image, ports, change)).toThrow(refused);
  expect(() => expireToken(image, ports, change)).toThrow(refused);
});

describe('a delegation token', () => {
  it("has an HMAC that is computed from its ID and the cluster's secret key, and survives a restart", async () => {
    const { token, hmac } = await requestsTo(node.controller).createToken(alice);
    expect(hmac).toEqual(createHmac('sha512', 'secret').update(token.tokenId).digest());
    expect(token).toMatchObject({
      owner: 'User:alice',
      requester: 'User:alice',
      renewers: ['User:bob'],
      issueTimestamp: test.clock.now(),
      maxTimestamp: test.clock.now() + config.delegationTokenMaxLifetimeMs,
      expirationTimestamp: test.clock.now() + config.delegationTokenExpiryTimeMs,
    });
    await test.stopBroker();
    node = await test.startBroker();
    expect(tokens()).toEqual([token]);
  });

  it('is visible without ACLs only to its owner, requester and renewers', async () => {
    const { token } = await requestsTo(node.controller).createToken({ ...alice, requester: 'User:admin' });
    const users = ['alice', 'admin', 'bob', 'eve'];
    expect(users.filter((user) => isOwnerOrRenewer(token, `User:${user}`))).toEqual(['alice', 'admin', 'bob']);
  });

  it('can be renewed by its renewers, but not beyond its maximum lifetime', async () => {
    const { token, hmac } = await requestsTo(node.controller).createToken({ ...alice, maxLifetimeMs: 2 * HOUR });
    const renew = (principal: string, periodMs: number) =>
      requestsTo(node.controller).renewToken({ principal, hmac, periodMs });
    expect(token.expirationTimestamp).toBe(token.issueTimestamp + 2 * HOUR);
    expect(await renew('User:bob', HOUR)).toBe(token.issueTimestamp + HOUR);
    expect(await renew('User:alice', 5 * HOUR)).toBe(token.maxTimestamp);
    await expect(renew('User:carol', HOUR)).rejects.toMatchObject({ error: 'DELEGATION_TOKEN_OWNER_MISMATCH' });
    const other = { principal: 'User:alice', hmac: Buffer.alloc(64), periodMs: HOUR };
    await expect(requestsTo(node.controller).renewToken(other)).rejects.toMatchObject({
      error: 'DELEGATION_TOKEN_NOT_FOUND',
    });
    const withGroupRenewer = { ...alice, renewers: ['Group:x'] };
    await expect(requestsTo(node.controller).createToken(withGroupRenewer)).rejects.toMatchObject({
      error: 'INVALID_PRINCIPAL_TYPE',
    });
  });

  it('cannot be renewed or expired by a user who only requested it on behalf of its owner', async () => {
    const { hmac } = await requestsTo(node.controller).createToken({ ...alice, requester: 'User:gateway' });
    const change = { principal: 'User:gateway', hmac, periodMs: HOUR };
    const refused = { error: 'DELEGATION_TOKEN_OWNER_MISMATCH' };
    await expect(requestsTo(node.controller).renewToken(change)).rejects.toMatchObject(refused);
    await expect(requestsTo(node.controller).expireToken(change)).rejects.toMatchObject(refused);
  });

  it('can be expired before its expiry time, either immediately or after a given period', async () => {
    const { token, hmac } = await requestsTo(node.controller).createToken(alice);
    const expire = (periodMs: number) =>
      requestsTo(node.controller).expireToken({ principal: 'User:alice', hmac, periodMs });
    expect(await expire(1000)).toBe(token.issueTimestamp + 1000);
    await test.clock.advance(1001);
    await expect(expire(1000)).rejects.toMatchObject({ error: 'DELEGATION_TOKEN_EXPIRED' });
    expect(tokens()).toHaveLength(1);
    expect(await expire(-1)).toBe(test.clock.now());
    expect(tokens()).toEqual([]);
  });

  it('is deleted once it has expired', async () => {
    await requestsTo(node.controller).createToken({ ...alice, maxLifetimeMs: HOUR / 2 });
    await test.clock.advance(config.delegationTokenExpiryCheckIntervalMs);
    await requestsTo(node.controller).createTopics({ topics: [], validateOnly: true });
    expect(tokens()).toEqual([]);
  });

  it('is deleted when the cluster metadata is reset', async () => {
    await requestsTo(node.controller).createToken(alice);
    expect(tokens()).toHaveLength(1);
    await requestsTo(node.controller).reset();
    expect(tokens()).toEqual([]);
  });

  it('cannot be created without delegation.token.secret.key', async () => {
    await test.stopBroker();
    node = await test.startBroker({ config: { ...config, delegationTokenSecretKey: null } });
    await expect(requestsTo(node.controller).createToken(alice)).rejects.toMatchObject({
      error: 'DELEGATION_TOKEN_AUTH_DISABLED',
    });
  });
});
