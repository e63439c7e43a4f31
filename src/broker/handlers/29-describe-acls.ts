/** DescribeAcls (KIP-140, KIP-290): returns the ACLs that match a filter. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_ACLS } from '../../../protocol/schema/29-describe-acls.ts';
import { describeAcls as matching } from '../metadata/control/acl-control.ts';
import { aclFilter, byResource, checkSecurity } from './access/acl-responses.ts';
import { handler } from './handler.ts';

export const describeAcls = handler({
  api: DESCRIBE_ACLS,
  access: { cluster: 'DESCRIBE' },

  handle(request, _context, broker) {
    checkSecurity(broker);
    const resources = byResource(matching(broker.image(), aclFilter(request)));
    return { errorCode: ErrorCode.NONE, resources };
  },
});
