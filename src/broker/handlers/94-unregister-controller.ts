/** UnregisterController (KIP-1312): removes a stopped controller from the cluster metadata. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { UNREGISTER_CONTROLLER } from '../../../protocol/schema/94-unregister-controller.ts';
import { unregisterController as decide } from '../metadata/control/broker-control.ts';
import { handler } from './handler.ts';

export const unregisterController = handler({
  api: UNREGISTER_CONTROLLER,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  forwarding: 'always',

  async handle({ controllerId }, _context, broker) {
    await broker.controller.write((state) => {
      const voterIds = broker.quorum.voters.map(({ voterId }) => voterId);
      return decide(state, voterIds, controllerId);
    });
    return { errorCode: ErrorCode.NONE };
  },
});
