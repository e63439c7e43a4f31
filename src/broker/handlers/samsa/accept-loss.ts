/** AcceptLoss: gives up lost records, so that their partition works again (ADR 0043). */

import { ACCEPT_LOSS } from '../../../../protocol/samsa/schema/accept-loss.ts';
import { handler } from '../handler.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

export const acceptLoss = handler({
  ...SAMSA_HANDLER,
  api: ACCEPT_LOSS,
  access: { cluster: 'ALTER' },
  isAdministrative: true,

  async handle(partition, _context, broker) {
    await broker.losses.accept(partition);
    return {};
  },
});
