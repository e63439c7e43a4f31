/**
 * The interface of the active controller. Each method resolves once its metadata records are committed. Brokers receive
 * those records through the metadata log, so a broker must wait until its own metadata image includes them before it
 * responds to a client.
 * Errors for individual items are returned in the response. If the whole request fails, the method rejects with a
 * `KafkaError` such as NOT_CONTROLLER or KAFKA_STORAGE_ERROR.
 */
import type { BrokerConnection } from './broker-sessions.ts';
import type { Decision, DecisionPorts } from './control/decision.ts';
import type { FeatureUpdates } from './control/feature-control.ts';
import type { BrokerHeartbeatReply, BrokerHeartbeatRequest, BrokerRegistrationRequest } from './controller-requests.ts';
import type { MetadataImage } from './image/image.ts';

export interface Controller {
  /**
   * Runs `decide` on the latest state, including uncommitted changes, and writes the resulting records.
   * @param clientId the sender of a request that mirrors use, for `fenceMirrorCoordinator`
   */
  write<T>(decide: (state: MetadataImage, ports: DecisionPorts) => Decision<T>, clientId?: string): Promise<T>;
  /**
   * Updates feature levels. If any update is invalid, nothing is changed and the promise rejects with
   * INVALID_UPDATE_VERSION.
   */
  updateFeatures(updates: FeatureUpdates): Promise<null>;
  unregisterBroker(brokerId: number): Promise<null>;
  registerBroker(request: BrokerRegistrationRequest): Promise<{ readonly brokerEpoch: number }>;
  /** @param connection lets the controller detect early that the broker's process has exited */
  brokerHeartbeat(request: BrokerHeartbeatRequest, connection?: BrokerConnection): Promise<BrokerHeartbeatReply>;
}
