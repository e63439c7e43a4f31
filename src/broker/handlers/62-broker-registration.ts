/** BrokerRegistration (KIP-631): a broker registers with the controller at startup. */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { BROKER_REGISTRATION } from '../../../protocol/schema/62-broker-registration.ts';
import { handler } from './handler.ts';

export const brokerRegistration = handler({
  api: BROKER_REGISTRATION,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ listeners, logDirs, isMigratingZkBroker, ...request }, _context, broker) {
    if (isMigratingZkBroker) {
      throw new KafkaError(
        'BROKER_ID_NOT_REGISTERED',
        `broker ${request.brokerId} runs in ZooKeeper mode; migrate it to KRaft before it joins this cluster`,
      );
    }
    const registration = { ...request, endpoints: listeners, directories: logDirs };
    try {
      const { brokerEpoch } = await broker.controller.registerBroker(registration);
      return { errorCode: ErrorCode.NONE, brokerEpoch };
    } catch (err) {
      // Log the error here, because the response has no error message field.
      broker.logger.warn({ err, brokerId: request.brokerId }, 'broker registration failed');
      throw err;
    }
  },

  failed: (_request, { errorCode }) => ({ errorCode, brokerEpoch: -1 }),
});
