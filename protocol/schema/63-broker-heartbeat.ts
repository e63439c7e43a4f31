import { TAGS } from '../samsa/tags.ts';
import { api, array, bool, int16, int32, int64 } from './table.ts';

export const BROKER_HEARTBEAT = api({
  name: 'BrokerHeartbeat',
  versions: '0-2',
  flexible: '0+',
  apiKey: 63,
  listeners: ['controller'],
  request: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
    brokerEpoch: int64('0+', { default: -1 }),
    currentMetadataOffset: int64('0+'),
    wantFence: bool('0+'),
    wantShutDown: bool('0+'),
    offlineLogDirs: array('1+', 'uuid', { tagged: '1+', tag: 0 }),
    cordonedLogDirs: array('2+', 'uuid', { nullable: '2+', tagged: '2+', tag: 1, default: null }),
    /**
     * Samsa extension. The IDs of the partition leaders that the sending broker cannot reach. Apache Kafka never sends
     * this field, and ignores it if it receives it.
     */
    unreachableBrokers: array('0+', 'int32', { tagged: '0+', tag: TAGS.unreachableBrokers, ignorable: true }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    isCaughtUp: bool('0+', { default: false }),
    isFenced: bool('0+', { default: true }),
    shouldShutDown: bool('0+'),
  },
});
