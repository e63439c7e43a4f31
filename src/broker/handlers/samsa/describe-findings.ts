/** DescribeFindings: returns the findings whose resources the client may all describe (ADR 0135). */

import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../../protocol/acls.ts';
import { DESCRIBE_FINDINGS, findingToWire } from '../../../../protocol/samsa/schema/describe-findings.ts';
import { wouldAllow } from '../access/access.ts';
import { handler } from '../handler.ts';
import { diagnosticsOf, SAMSA_HANDLER } from './samsa-handler.ts';

export const describeFindings = handler({
  ...SAMSA_HANDLER,
  api: DESCRIBE_FINDINGS,
  access: 'byHandler',

  async handle(_request, context, broker) {
    if (!(await context.whenResponseIsNext())) return null;
    const mayDescribe = (type: number, name: string | null) =>
      name === null || wouldAllow(broker.authorizer, context, AclOperation.DESCRIBE, type, name);
    const findings = await diagnosticsOf(broker).recentFindings();
    const visible = findings.filter(({ groupId, topics, transactionalId }) =>
      groupId === null && transactionalId === null && topics.length === 0
        ? mayDescribe(ResourceType.CLUSTER, CLUSTER_NAME)
        : mayDescribe(ResourceType.GROUP, groupId) &&
          topics.every((topic) => mayDescribe(ResourceType.TOPIC, topic)) &&
          mayDescribe(ResourceType.TRANSACTIONAL_ID, transactionalId),
    );
    return { findings: visible.map(findingToWire) };
  },
});
