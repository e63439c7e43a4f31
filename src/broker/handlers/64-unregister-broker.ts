/** UnregisterBroker (KIP-631): removes a broker from the cluster's metadata. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { UNREGISTER_BROKER } from '../../../protocol/schema/64-unregister-broker.ts';
import { handler } from './handler.ts';

export const unregisterBroker = handler({
  api: UNREGISTER_BROKER,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',

  async handle({ brokerId }, _context, broker) {
    await broker.controller.unregisterBroker(brokerId);
    return { errorCode: ErrorCode.NONE };
  },
});
