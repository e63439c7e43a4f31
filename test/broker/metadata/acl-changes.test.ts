/** Checks that the ACLs of an image, and the authorizer's index of them, are updated instead of rebuilt. */
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { createAcls, deleteAcls } from '../../../src/broker/metadata/control/acl-control.ts';
import { emptyImage, type MetadataImage } from '../../../src/broker/metadata/image/image.ts';
import { ImageBuilder } from '../../../src/broker/metadata/image/image-builder.ts';
import type { MetadataRecord } from '../../../src/broker/metadata/image/records.ts';
import { securityRecords } from '../../../src/broker/metadata/image/security-records.ts';
import { Authorizer } from '../../../src/broker/security/authorizer.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';

const ALICE = { principal: { type: 'User', name: 'alice', tokenAuthenticated: false }, host: '10.0.0.1' };
/** Enough ACLs for the image's maps to be layered. */
const STORED = Array.from({ length: 1100 }, (_, i) => aclOn(`stored-${i}`));

function aclOn(resourceName: string, permissionType: number = AclPermission.ALLOW): Acl {
  const resource = { resourceType: ResourceType.TOPIC, resourceName, patternType: PatternType.LITERAL };
  return { ...resource, principal: 'User:alice', host: '*', operation: AclOperation.READ, permissionType };
}

function cluster() {
  const random = seededRandom(1);
  let image: MetadataImage = emptyImage('cluster');
  const replay = ({ records }: { readonly records: readonly MetadataRecord[] }): number => {
    const builder = new ImageBuilder(image);
    for (const record of records) builder.replay(record);
    ({ image } = builder.build(image));
    return records.length;
  };
  const authorizer = new Authorizer({
    acls: () => securityRecords(image).acls,
    configs: () => image.configsByResource,
    deadLetterPrefix: () => 'dlq.',
    superUsers: new Set(),
    allowIfNoAcl: false,
  });
  return {
    image: () => image,
    create: (...acls: Acl[]) => replay(createAcls(image, random, acls)),
    delete: (acl: Acl) => replay(deleteAcls(image, [acl])),
    mayRead: (topic: string) => authorizer.isAllowed(ALICE, AclOperation.READ, ResourceType.TOPIC, topic),
  };
}

test('creating an ACL, and authorizing with it, reads none of the other ACLs', () => {
  const { create, mayRead, image } = cluster();
  create(...STORED);
  expect(mayRead('stored-0')).toBe(true);
  const read = vi.fn(() => 'stored-0');
  const [record] = image().kept.values();
  const [acl] = securityRecords(image()).acls.values();
  for (const each of [record?.value, acl]) Object.defineProperty(each, 'resourceName', { get: read });

  for (let i = 0; i < 100; i++) {
    expect([mayRead(`new-${i}`), create(aclOn(`new-${i}`)), mayRead(`new-${i}`)]).toEqual([false, 1, true]);
  }
  expect(read).not.toHaveBeenCalled();
});

test('duplicates and decisions stay right through any sequence of creations and deletions', async () => {
  const topics = ['a', 'b', 'stored-0'];
  const step = fc.record({
    topic: fc.constantFrom(...topics),
    permission: fc.constantFrom(AclPermission.ALLOW, AclPermission.DENY),
    creates: fc.boolean(),
    isAsked: fc.boolean(),
  });
  const property = fc.property(fc.boolean(), fc.array(step, { minLength: 60, maxLength: 80 }), (isLarge, steps) => {
    const acls = cluster();
    acls.create(...(isLarge ? STORED : STORED.slice(0, 1)));
    const model = new Set([`stored-0 ${AclPermission.ALLOW}`]);
    const isAllowed = (topic: string) =>
      model.has(`${topic} ${AclPermission.ALLOW}`) && !model.has(`${topic} ${AclPermission.DENY}`);
    for (const { topic, permission, creates, isAsked } of steps) {
      const key = `${topic} ${permission}`;
      const records = acls[creates ? 'create' : 'delete'](aclOn(topic, permission));
      expect(records).toBe(Number(model.has(key) !== creates));
      model[creates ? 'add' : 'delete'](key);
      if (isAsked) expect(topics.map(acls.mayRead)).toEqual(topics.map(isAllowed));
    }
  });
  await fc.assert(property, { numRuns: 12 });
});
