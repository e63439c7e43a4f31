/** The main entry point of the `samsa-kafka` package, which runs a broker inside a Node process. */

export { type ErrorName, KafkaError } from '../protocol/errors.ts';
export type { ApplicationFinding, ConnectedClient, TracedRequest, TraceFilter } from '../protocol/samsa/diagnostics.ts';
// These types are re-exported so that the published type declarations do not have to import all of `samsa-kafka/protocol`.
export type { Decoded, Encodable, Message as MessageSchema } from '../protocol/schema/table.ts';
export type { ConfigSources } from './broker/config/load-broker-config.ts';
export type { TopicMetadata } from './client/cluster.ts';
export type { ConsumedMessage } from './client/consume/consumed-message.ts';
export type { Isolation } from './client/consume/offsets.ts';
export type { Message } from './client/messages.ts';
export type { ProducedMessage } from './client/produce/produced-message.ts';
export type { ProduceOptions } from './client/produce/producer.ts';
export type { Queue } from './client/queue/queue.ts';
export type { QueueMessage } from './client/queue/queue-message.ts';
export { Reject } from './client/queue/reject.ts';
export { Retry } from './client/queue/retry.ts';
export type { Worker } from './client/queue/worker.ts';
export { ConfigError } from './common/config/config-error.ts';
export type { Logger } from './common/platform/logging/logger.ts';
export { silentLogger } from './common/platform/logging/logger.ts';
export type { ClusterBroker } from './embedded/cluster/cluster-node.ts';
export type { EmbeddedCluster, IsolateOptions, KillOptions } from './embedded/cluster/embedded-cluster.ts';
export type { StartClusterOptions } from './embedded/cluster/launch-cluster.ts';
export type { CommittedOffset } from './embedded/committed-offsets.ts';
export type { DecodedMessage } from './embedded/decoded-message.ts';
export type { EmbeddedBroker } from './embedded/embedded-broker.ts';
export type { ConsumeOptions, ControlOptions, EmbeddedQueueOptions, TestClock } from './embedded/embedded-target.ts';
export type { InjectedFault } from './embedded/faults/active-fault.ts';
export type { Fault, FaultEffect, FaultTarget } from './embedded/faults/fault.ts';
export { BrokerFailedError } from './embedded/launch.ts';
export {
  Broker,
  type BrokerConfig,
  type BrokerOptions,
  type HttpServer,
  loadBrokerConfig,
  type ServeHttpOptions,
  serveHttp,
} from './embedded/standalone-broker.ts';
export { type StartBrokerOptions, startBroker } from './embedded/start-broker.ts';
export { startCluster } from './embedded/start-cluster.ts';
export type { MessageStream, StartOffset, StreamOptions } from './embedded/stream.ts';
export type { Transaction } from './embedded/transaction.ts';
export type { WaitOptions } from './embedded/wait-for.ts';
export type { InitState } from './services/init/init-state.ts';
