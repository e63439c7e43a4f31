/** The part of Confluent's client that the suite uses. The package has no types. */
declare module 'kafka-rest' {
  type Callback<T> = (error: Error | null, result: T) => void;
  type Message = string | Buffer | { key?: string; value: string; partition: number };

  export interface Listable<T> {
    list(done: Callback<T[]>): void;
  }

  interface Writable {
    produce(
      first: Message,
      second: Message,
      done: Callback<{ offsets: { partition: number; offset: number }[] }>,
    ): void;
  }

  interface Topic extends Writable {
    name: string;
    raw: { configs: Record<string, string> };
    partitions: Listable<{ raw: { partition: number; leader: number } }>;
  }

  export default class KafkaRest {
    constructor(options: { url: string });
    brokers: Listable<{ raw: number }>;
    topics: Listable<Topic> & { get(name: string, done: Callback<Topic>): void };
    topic(name: string): Topic;
    topicPartition(name: string, partition: number): Writable;
  }
}
