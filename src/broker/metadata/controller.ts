/**
 * The active controller. Methods resolve when their records are committed. Brokers receive the records through the
 * metadata log, so a broker waits for its own image before responding to a client. Per-item errors are part of the
 * response; a rejection is a `KafkaError` for the whole request (NOT_CONTROLLER, KAFKA_STORAGE_ERROR …).
 */
import type { BrokerConnection } from './broker-sessions.ts';
import type { Decision, DecisionPorts } from './control/decision.ts';
import type { FeatureUpdates } from './control/feature-control.ts';
import type { BrokerHeartbeatReply, BrokerHeartbeatRequest, BrokerRegistrationRequest } from './controller-requests.ts';
import type { MetadataImage } from './image/image.ts';

export interface Controller {
  /** Runs `decide` on the latest state, including uncommitted changes, and writes the resulting records. */
  write<T>(decide: (state: MetadataImage, ports: DecisionPorts) => Decision<T>): Promise<T>;
  /** Rejects with INVALID_UPDATE_VERSION and changes nothing if any update is invalid. */
  updateFeatures(updates: FeatureUpdates): Promise<null>;
  unregisterBroker(brokerId: number): Promise<null>;
  registerBroker(request: BrokerRegistrationRequest): Promise<{ readonly brokerEpoch: number }>;
  /** @param connection lets the controller detect early that the broker's process has exited */
  brokerHeartbeat(request: BrokerHeartbeatRequest, connection?: BrokerConnection): Promise<BrokerHeartbeatReply>;
}
