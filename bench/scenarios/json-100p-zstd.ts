/** Keys spread the records over many partitions, so nearly every record arrives in a compressed batch of its own. */
import { OrderStream, type Workload } from '../support/order-stream.ts';
import type { Scenario } from '../support/scenarios.ts';
import { sleep } from '../support/sleep.ts';

const WORKLOAD: Workload = { partitions: 100, rate: 5000, compression: 'zstd', lingerMs: 5 };
const MEASURED_SECONDS = 8;
const BURST_SECONDS = 5;

const stream = new OrderStream();

export default {
  title: 'Java client, end to end, 5,000 keyed JSON records per second to 100 partitions, zstd; then a 5 s burst',
  maxRounds: 3,
  warmUp: (broker, seconds) => stream.during(broker, WORKLOAD, () => sleep(seconds)),
  run(broker) {
    return stream.during(broker, WORKLOAD, async () => {
      const steady = await stream.measure(broker, MEASURED_SECONDS);
      const { backlogSeconds } = await stream.burst(BURST_SECONDS);
      const afterBurst = await stream.measure(broker, MEASURED_SECONDS);

      return { ...steady, backlogSeconds, afterBurstP50Ms: afterBurst.p50Ms };
    });
  },
  end: () => stream.end(),
} satisfies Scenario;
