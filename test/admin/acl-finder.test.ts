import fc from 'fast-check';
import { expect, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../protocol/acls.ts';
import { confinerTo } from '../../src/admin/backup/cluster-state.ts';
import { aclFinder, narrow } from '../../src/admin/copy/acls.ts';

test('aclFinder and confinerTo find the same as comparing each name with each ACL', () => {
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
  fc.assert(
    fc.property(acl, fc.array(names), (each, groups) => {
      expect(confinerTo(new Set(), new Set(groups))(each)).toEqual(narrow(each, new Set(groups.sort())));
    }),
  );
});
