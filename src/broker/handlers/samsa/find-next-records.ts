/** FindNextRecords: tells a group's coordinator how old the group's next records are (ADR 0391). */

import { FIND_NEXT_RECORDS } from '../../../../protocol/samsa/schema/find-next-records.ts';
import { handler } from '../handler.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

export const findNextRecords = handler({
  ...SAMSA_HANDLER,
  api: FIND_NEXT_RECORDS,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ positions }, _context, broker) {
    return { records: await broker.lag.nextRecords.find(positions) };
  },
});
