import type { Cluster } from '../cluster.ts';
import { type Message, toRecord } from '../messages.ts';
import type { ProduceOutcome } from './delivery.ts';
import { type ProduceOptions, Producer } from './producer.ts';

/** The maximum age of cached metadata, which limits how long a sender takes to discover new partitions. */
const METADATA_MAX_AGE_MS = 1000;

interface Send {
  readonly topic: string;
  readonly messages: readonly Message[];
  resolve(outcomes: readonly ProduceOutcome[]): void;
  reject(reason: unknown): void;
}

/** Sends messages in call order. Messages submitted while a request is in flight are batched into the next one. */
export class Sender {
  readonly #producer: Producer;
  readonly #waiting: Send[] = [];
  #sending: Promise<void> | undefined;

  constructor(cluster: Cluster, options: ProduceOptions = {}) {
    this.#producer = new Producer(cluster, { ...options, failsAlone: true, metadataMaxAgeMs: METADATA_MAX_AGE_MS });
  }

  /** See `Producer.send`. */
  send(topic: string, given: readonly Message[]): Promise<readonly ProduceOutcome[]> {
    // Validate each message now, so that an invalid one cannot fail other calls, and copy it in case the caller mutates
    // it later.
    const messages = given.map((message): Message => {
      const { timestamp, ...record } = toRecord(message, 0);
      return {
        ...record,
        partition: message.partition,
        timestamp: message.timestamp === undefined ? undefined : timestamp,
      };
    });
    if (messages.length === 0) return Promise.resolve([]);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ topic, messages, resolve, reject });
      this.#sending ??= this.#sendAll();
    });
  }

  /** Resolves when all pending sends have settled. */
  async idle(): Promise<void> {
    await this.#sending;
  }

  async #sendAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const { topic } = this.#waiting[0]!;
      const other = this.#waiting.findIndex((each) => each.topic !== topic);
      const sends = this.#waiting.splice(0, other < 0 ? this.#waiting.length : other);
      try {
        const outcomes = await this.#producer.send(
          topic,
          sends.flatMap(({ messages }) => messages),
        );
        let at = 0;
        for (const { messages, resolve } of sends) {
          resolve(outcomes.slice(at, at + messages.length));
          at += messages.length;
        }
      } catch (failure) {
        for (const { reject } of sends) reject(failure);
      }
    }
    this.#sending = undefined;
  }
}
