/** AllocateProducerIds (KIP-730): allocates a block of producer IDs to a broker. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { ALLOCATE_PRODUCER_IDS } from '../../../protocol/schema/67-allocate-producer-ids.ts';
import { allocateProducerIds as decide } from '../metadata/control/broker-control.ts';
import { handler } from './handler.ts';

export const allocateProducerIds = handler({
  api: ALLOCATE_PRODUCER_IDS,
  access: { cluster: 'CLUSTER_ACTION' },
  forwarding: 'byHandler',

  async handle({ brokerId, brokerEpoch }, _context, broker) {
    const { first, count } = await broker.controller.write((state) => decide(state, brokerId, brokerEpoch));
    return { errorCode: ErrorCode.NONE, producerIdStart: first, producerIdLen: count };
  },
});
