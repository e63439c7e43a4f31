/** ReadEvidence: reports to a group's coordinator what this broker has seen as a partition leader (ADR 0135). */

import { READ_EVIDENCE } from '../../../../protocol/samsa/schema/read-evidence.ts';
import { handler } from '../handler.ts';
import { diagnosticsOf, SAMSA_HANDLER } from './samsa-handler.ts';

export const readEvidence = handler({
  ...SAMSA_HANDLER,
  api: READ_EVIDENCE,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle(request, context, broker) {
    if (!(await context.whenResponseIsNext())) return null;
    return diagnosticsOf(broker).evidence(request);
  },
});
