/** Checks whether a group type is enabled. As in Kafka, the APIs of disabled group types are still advertised. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { GROUP_VERSION, SHARE_VERSION, STREAMS_VERSION } from '../../metadata/features.ts';
import type { BrokerContext } from '../context.ts';

type Switches = Pick<BrokerContext, 'config' | 'image'>;

/** @throws UNSUPPORTED_VERSION */
export function checkConsumerProtocol(broker: Switches): void {
  checkProtocol(broker, 'consumer', GROUP_VERSION);
}

/** @throws UNSUPPORTED_VERSION */
export function checkStreamsProtocol(broker: Switches): void {
  checkProtocol(broker, 'streams', STREAMS_VERSION);
}

function checkProtocol({ config, image }: Switches, type: string, feature: string): void {
  const isOn = config.groupCoordinatorRebalanceProtocols.some((name) => name.toLowerCase() === type);
  if (isOn && (image().features.get(feature) ?? 0) > 0) return;
  const message = `${type} groups require ${feature}=1 and '${type}' in group.coordinator.rebalance.protocols`;
  throw new KafkaError('UNSUPPORTED_VERSION', message);
}

/** Throws UNSUPPORTED_VERSION if share groups are disabled. */
export function checkShareProtocol({ image }: Pick<BrokerContext, 'image'>): void {
  if ((image().features.get(SHARE_VERSION) ?? 0) > 0) return;
  throw new KafkaError('UNSUPPORTED_VERSION', `share groups need ${SHARE_VERSION} 1 or higher`);
}

/** Throws INVALID_REQUEST unless the member ID has 1 to 36 characters (the length of a hyphenated UUID). */
export function checkShareMemberId(memberId: string | null): asserts memberId is string {
  if (memberId && memberId.length <= 36) return;
  throw new KafkaError(
    'INVALID_REQUEST',
    `the member ID has ${memberId?.length ?? 0} characters; send one of 1 to 36, such as a UUID`,
  );
}
