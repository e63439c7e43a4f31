/**
 * `samsa-kafka/queue`: work queues on any Kafka cluster that supports share groups. See
 * docs/guides/developing/queues.md.
 */

import { SystemClock } from '../../common/platform/clock.ts';
import { systemRandom } from '../../common/platform/random.ts';
import { Cluster } from '../cluster.ts';
import { CONNECTION_OPTIONS, type ConnectionOptions, configOf } from './connection.ts';
import { providePortableCodecs } from './portable-codecs.ts';
import { Queue, type QueueOptions } from './queue.ts';

export { KafkaError } from '../../../protocol/errors.ts';
export type { Message } from '../messages.ts';
export type { ProducedMessage } from '../produce/produced-message.ts';
export type { DeadLetterOptions } from '../share/dead-letters.ts';
export type { JobCounts } from '../share/job-counts.ts';
export type { QueueSettings } from '../share/queue-settings.ts';
export type { ConnectionOptions, SaslOptions, TlsOptions } from './connection.ts';
export type { AddOptions, Queue, QueueOptions, SendOptions } from './queue.ts';
export type { DeadLetter, QueueMessage } from './queue-message.ts';
export { Reject } from './reject.ts';
export { Retry } from './retry.ts';
export type { CloseOptions, Handler, Worker, WorkerEvents, WorkerOptions } from './worker.ts';

/**
 * Creates a queue on Samsa, or on Apache Kafka 4.2 or later. It connects on the first `process`, `add` or `send`.
 * Throws a `TypeError` for invalid options.
 *
 * @param name the share group ID and default topic name
 * @example
 * const worker = queue('emails', { brokers: ['localhost:9092'], topics: ['orders'] })
 *   .process(async (message) => console.log(message.json()), { concurrency: 10 });
 */
export function queue<T = unknown>(name: string, options: QueueOptions & ConnectionOptions = {}): Queue<T> {
  providePortableCodecs();
  const cluster = new Cluster(configOf(options), { clock: new SystemClock(), random: systemRandom });
  return new Queue(name, options, { cluster, ownOptions: CONNECTION_OPTIONS });
}
