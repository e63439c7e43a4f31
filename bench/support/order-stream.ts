/** Controls bench/java/OrderStream.java: a producer and a consumer that exchange JSON events at a fixed rate. */
import type { BenchBroker } from './brokers.ts';
import type { Compression } from './frames.ts';
import { MeasuringClient } from './java.ts';
import { cpuSeconds, jitCpuSeconds } from './proc.ts';
import { sleep } from './sleep.ts';

/** The start of each run is not measured, because its topic and connections are new. */
const SETTLE_SECONDS = 3;

export interface Workload {
  readonly partitions: number;
  /** Records per second. */
  readonly rate: number;
  readonly compression: Compression;
  readonly lingerMs: number;
}

export class OrderStream {
  #started: MeasuringClient | undefined;

  /** Runs the workload on a new topic until `observe` resolves. */
  async during<T>(broker: BenchBroker, workload: Workload, observe: () => Promise<T>): Promise<T> {
    const { partitions, rate, compression, lingerMs } = workload;
    const topic = await broker.topics.create(partitions);
    await this.#client.run(['start', broker.address, topic.name, rate, compression, lingerMs]);
    await sleep(SETTLE_SECONDS);

    const result = await observe();

    await this.#client.run(['stop']);
    await topic.delete();
    return result;
  }

  /**
   * Measures the running workload. The JVM's compiler threads are excluded from the broker's CPU use: at these low
   * rates they stay busy for minutes, which would flatter Samsa.
   */
  async measure({ pid }: BenchBroker, seconds: number) {
    const cpuBefore = cpuSeconds(pid) - jitCpuSeconds(pid);
    const startMs = performance.now();
    const figures = await this.#client.run<{ messagesPerSecond: number; p50Ms: number }>(['measure', seconds]);
    const elapsedSeconds = (performance.now() - startMs) / 1000;
    const cpuAfter = cpuSeconds(pid) - jitCpuSeconds(pid);

    return { ...figures, brokerCores: (cpuAfter - cpuBefore) / elapsedSeconds };
  }

  /** Produces at full speed, returns to the fixed rate, and resolves when the consumer has read the backlog. */
  burst(seconds: number) {
    return this.#client.run<{ backlogSeconds: number }>(['burst', seconds]);
  }

  async end(): Promise<void> {
    await this.#started?.end();
  }

  get #client(): MeasuringClient {
    this.#started ??= new MeasuringClient('OrderStream');
    return this.#started;
  }
}
