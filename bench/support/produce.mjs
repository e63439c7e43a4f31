/** Scenarios whose load generator sends raw protocol requests instead of using a client library. */
import { until } from '../../compat-tests/harness/wait.ts';
import { holdMemory } from './held-memory.mjs';
import { figuresOf, runLoads } from './load.mjs';

/**
 * Defines a scenario that sends Produce requests containing one batch each.
 * @param load options for produce-load.mjs: partitions (a count), connections, inFlight, recordBytes, batchBytes or
 * records, compression
 */
export function produceScenario({ title, ...load }) {
  return {
    title,
    async run(broker, timing, { folder }) {
      holdMemory(folder);
      const topic = await broker.topics.create(load.partitions);
      const partitions = Array.from({ length: load.partitions }, (_, index) => index);
      const options = { ...load, partitions, address: broker.address, topicId: topic.topicId };
      const run = await runLoads(broker, [['produce', options]], timing);
      await verifyAll(topic, run.stopped);
      await topic.delete();
      return figuresOf(run.reports, run);
    },
  };
}

/**
 * Defines a scenario with one producer and one consumer that tails the same partition.
 * @param load options for tail-load.mjs: inFlight and the options of `batchOf`
 */
export function tailScenario({ title, ...load }) {
  return {
    title,
    async run(broker, timing, { folder }) {
      holdMemory(folder);
      const topic = await broker.topics.create(1);
      const options = { ...load, address: broker.address, topicId: topic.topicId };
      const run = await runLoads(broker, [['tail', options]], timing);
      await verifyAll(topic, run.stopped);
      await topic.delete();
      const figures = figuresOf(run.reports, run);
      const cpuPerMillion = run.brokerCpuSeconds / (figures.messagesPerSecond * run.seconds * 1e-6);
      return { ...figures, cpuPerMillion, batchBytes: run.reports[0].batchBytes };
    },
  };
}

/** Verifies that the log contains exactly the acknowledged records. */
export async function verifyAll(topic, stopped) {
  const acknowledged = stopped.reduce((sum, { messages }) => sum + messages, 0);
  await until(`the log to contain exactly the ${acknowledged} acknowledged records`, async () => {
    const endOffsets = await topic.endOffsets();
    return endOffsets.reduce((sum, each) => sum + each, 0) === acknowledged;
  });
}
