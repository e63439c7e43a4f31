/**
 * BrokerHeartbeat (KIP-631): a broker tells the controller that it is still alive. It also reports its failed (KIP-858)
 * and cordoned (KIP-1066) log directories.
 */
import { ErrorCode } from '../../../protocol/errors.ts';
import { decodeMissingHeads } from '../../../protocol/samsa/missing-heads.ts';
import { BROKER_HEARTBEAT } from '../../../protocol/schema/63-broker-heartbeat.ts';
import { decodeLogEnds } from '../metadata/log-ends.ts';
import { handler } from './handler.ts';

export const brokerHeartbeat = handler({
  api: BROKER_HEARTBEAT,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle({ cordonedLogDirs, unknownTaggedFields, ...request }, context, broker) {
    const heartbeat = {
      ...request,
      cordonedDirectories: cordonedLogDirs,
      logEnds: decodeLogEnds(unknownTaggedFields),
      missingHeads: decodeMissingHeads(unknownTaggedFields),
    };
    const { isCaughtUp, isFenced, shouldShutDown } = await broker.controller.brokerHeartbeat(heartbeat, context);
    return { errorCode: ErrorCode.NONE, isCaughtUp, isFenced, shouldShutDown };
  },
});
