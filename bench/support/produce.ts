/** Scenarios whose load generator sends raw protocol requests instead of using a client library. */
import { until } from '../../compat-tests/harness/wait.ts';
import type { BenchBroker } from './brokers.ts';
import type { BatchShape, CapturedBatch } from './frames.ts';
import { holdMemory } from './held-memory.ts';
import { figuresOf, type LoadSpec, runLoads } from './load.ts';
import type { Scenario, Timing } from './scenarios.ts';
import type { Topic } from './topics.ts';

interface Options extends BatchShape {
  readonly title: string;
  /** The requests in flight per connection. */
  readonly inFlight: number;
}

interface Concurrency extends Pick<Options, 'inFlight'> {
  readonly partitions: number;
  readonly connections?: number;
}

/** Defines a scenario that sends Produce requests containing one batch each. */
export function produceScenario({ title, ...load }: Options & Concurrency): Scenario {
  return {
    title,
    run(broker, timing) {
      holdMemory();
      return runProduceLoad(broker, load, timing);
    },
  };
}

/** Sends one batch repeatedly to a new topic, at full speed. */
export async function runProduceLoad(
  broker: BenchBroker,
  load: Concurrency & (BatchShape | CapturedBatch),
  timing: Timing,
) {
  const topic = await broker.topics.create(load.partitions);
  const partitions = Array.from({ length: load.partitions }, (_, index) => index);
  const options = { ...load, partitions, address: broker.address, topicId: topic.topicId };
  const run = await runLoads(broker, [['produce', options]], timing);

  await verifyAll(topic, run.stopped);
  await topic.delete();
  return figuresOf(run);
}

/**
 * Defines a scenario with `pairs` pairs of a producer and a consumer that tails it. Each pair has its own process, and
 * its own topic with one partition.
 */
export function tailScenario({ title, pairs, ...load }: Options & { readonly pairs: number }): Scenario {
  return {
    title,
    async run(broker, timing) {
      holdMemory();
      const topics: Topic[] = [];
      while (topics.length < pairs) topics.push(await broker.topics.create(1));

      const specs = topics.map(({ topicId }): LoadSpec => ['tail', { ...load, address: broker.address, topicId }]);
      const run = await runLoads(broker, specs, timing);

      for (const [index, topic] of topics.entries()) {
        await verifyAll(topic, [run.stopped[index]!]);
        await topic.delete();
      }

      const figures = figuresOf(run);
      const cpuPerMillion = run.brokerCpuSeconds / (figures.messagesPerSecond * run.seconds * 1e-6);
      return { ...figures, cpuPerMillion, batchBytes: run.reports[0]!.batchBytes! };
    },
  };
}

/** Verifies that the log contains exactly the acknowledged records. */
export async function verifyAll(topic: Topic, stopped: { messages: number }[]): Promise<void> {
  const acknowledged = stopped.reduce((sum, { messages }) => sum + messages, 0);
  await until(`the log to contain exactly the ${acknowledged} acknowledged records`, async () => {
    const endOffsets = await topic.endOffsets();
    return endOffsets.reduce((sum, each) => sum + each, 0) === acknowledged;
  });
}
