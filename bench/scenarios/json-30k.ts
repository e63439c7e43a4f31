/** The broker's CPU use in a busy pipeline, whose producer lingers long enough to fill its batches. */
import type { BenchBroker } from '../support/brokers.ts';
import { OrderStream } from '../support/order-stream.ts';
import type { Scenario } from '../support/scenarios.ts';
import type { Figures } from '../support/table.ts';

const CODECS = ['zstd', 'lz4'] as const;
const MEASURED_SECONDS = 8;

const stream = new OrderStream();

export default {
  title: 'Java client, end to end, 30,000 keyed JSON records per second to 6 partitions, linger.ms=50',
  maxRounds: 3,
  warmUp: (broker, seconds) => measureEachCodec(broker, seconds / CODECS.length),
  run: (broker) => measureEachCodec(broker, MEASURED_SECONDS),
  end: () => stream.end(),
} satisfies Scenario;

async function measureEachCodec(broker: BenchBroker, seconds: number): Promise<Figures> {
  const figures: Figures = {};
  const rates: number[] = [];
  for (const compression of CODECS) {
    const workload = { partitions: 6, rate: 30_000, compression, lingerMs: 50 };
    const measured = await stream.during(broker, workload, () => stream.measure(broker, seconds));
    figures[`${compression}Cores`] = measured.brokerCores;
    rates.push(measured.messagesPerSecond);
  }

  // A broker that falls behind would seem to need less CPU, so report the lowest rate too.
  return { ...figures, messagesPerSecond: Math.min(...rates) };
}
