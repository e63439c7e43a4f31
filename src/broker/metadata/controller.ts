/**
 * The active controller. Methods resolve when their records are committed. Brokers learn of them from the metadata log, so
 * a broker that answers a client waits for its own image first. Errors of single items are in the answer. A rejection is
 * a `KafkaError` for the whole request (NOT_CONTROLLER, KAFKA_STORAGE_ERROR …).
 */
import type { BrokerConnection } from './broker-sessions.ts';
import type { Decision, DecisionPorts } from './control/decision.ts';
import type { FeatureUpdates } from './control/feature-control.ts';
import type { BrokerHeartbeatReply, BrokerHeartbeatRequest, BrokerRegistrationRequest } from './controller-requests.ts';
import type { MetadataImage } from './image/image.ts';

export interface Controller {
  /** Decides on the latest state, which includes uncommitted changes, and writes the records. */
  write<T>(decide: (state: MetadataImage, ports: DecisionPorts) => Decision<T>): Promise<T>;
  /** Rejects with INVALID_UPDATE_VERSION and changes nothing if any update is invalid. */
  updateFeatures(updates: FeatureUpdates): Promise<null>;
  /** Rejects with BROKER_ID_NOT_REGISTERED. */
  unregisterBroker(brokerId: number): Promise<null>;
  registerBroker(request: BrokerRegistrationRequest): Promise<{ readonly brokerEpoch: number }>;
  /** @param connection tells the controller early that the broker's process has ended */
  brokerHeartbeat(request: BrokerHeartbeatRequest, connection?: BrokerConnection): Promise<BrokerHeartbeatReply>;
}
