import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../protocol/acls.ts';
import { aclFinder, confinerTo } from '../../src/admin/copy/acls.ts';

/** Returns a literal ACL for each name that `acl` matches. A pattern never yields `*`, which would be a wildcard. */
function narrow(acl: Acl, names: ReadonlySet<string>): Acl[] {
  const isPrefixed = acl.patternType === PatternType.PREFIXED;
  if (!isPrefixed && acl.resourceName !== '*') return names.has(acl.resourceName) ? [acl] : [];
  return [...names]
    .filter((name) => name !== '*' && (!isPrefixed || name.startsWith(acl.resourceName)))
    .map((resourceName) => ({ ...acl, resourceName, patternType: PatternType.LITERAL }));
}

test('aclFinder and confinerTo find the same as comparing each name with each ACL', async () => {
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
  await fc.assert(
    fc.property(fc.array(acl), names, (acls, name) => {
      expect(aclFinder(acls)(name)).toEqual(acls.filter((each) => narrow(each, new Set([name])).length > 0));
    }),
  );
  await fc.assert(
    fc.property(acl, fc.array(names), (each, groups) => {
      expect(confinerTo(new Set(), new Set(groups))(each)).toEqual(narrow(each, new Set(groups.sort())));
    }),
  );
});
