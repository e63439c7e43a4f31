/** ControllerRegistration (KIP-919): a controller reports its addresses and supported features. */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { CONTROLLER_REGISTRATION } from '../../../protocol/schema/70-controller-registration.ts';
import { SECURITY_PROTOCOLS } from '../../common/config/listeners.ts';
import { registerController as decide } from '../metadata/control/broker-control.ts';
import { handler } from './handler.ts';

export const controllerRegistration = handler({
  api: CONTROLLER_REGISTRATION,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ listeners, ...registration }, _context, broker) {
    const unknown = listeners.find(({ securityProtocol }) => SECURITY_PROTOCOLS[securityProtocol] === undefined);
    if (unknown !== undefined) {
      const { name, securityProtocol } = unknown;
      throw new KafkaError('INVALID_REQUEST', `listener ${name} has unknown security protocol ${securityProtocol}`);
    }
    await broker.controller.write((state) => decide(state, { ...registration, endPoints: listeners }));
    return { errorCode: ErrorCode.NONE };
  },
});
