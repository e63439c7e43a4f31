import fc from 'fast-check';
import { expect, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../protocol/acls.ts';
import { aclFinder, narrow } from '../../src/admin/copy/acls.ts';

test('aclFinder finds the same ACLs as comparing the name with each of them', () => {
  const names = fc.string({ unit: fc.constantFrom('a', 'b', '*'), maxLength: 3 });
  const acl = fc.record({
    resourceType: fc.constant(ResourceType.GROUP),
    resourceName: names,
    patternType: fc.constantFrom(PatternType.LITERAL, PatternType.PREFIXED),
    principal: fc.constant('User:a'),
    host: fc.constant('*'),
    operation: fc.constant(AclOperation.READ),
    permissionType: fc.constant(AclPermission.ALLOW),
  });
  fc.assert(
    fc.property(fc.array(acl), names, (acls, name) => {
      expect(aclFinder(acls)(name)).toEqual(acls.filter((each) => narrow(each, new Set([name])).length > 0));
    }),
  );
});
