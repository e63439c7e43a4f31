/** Time from process start on an empty directory (preformatted for Apache Kafka) to the first acknowledged record. */
import { startBroker } from '../support/brokers.ts';
import { batchOf } from '../support/frames.ts';
import { residentMb } from '../support/proc.ts';
import type { ColdScenario } from '../support/scenarios.ts';
import { sleep } from '../support/sleep.ts';

export default {
  title: 'start to first acknowledged record, topic creation included; then resident memory when idle',
  isCold: true,
  async run(name, { seconds }, where) {
    const broker = await startBroker(name, where);
    try {
      const listeningAt = performance.now();
      const topic = await broker.topics.create(1);
      await topic.produce(batchOf({ recordBytes: 100, records: 1 }).batch);
      const firstRecordMs = broker.readyMs + performance.now() - listeningAt;
      await sleep(seconds);
      return { firstRecordMs, readyMs: broker.readyMs, idleMb: residentMb(broker.pid) };
    } finally {
      await broker.stop();
    }
  },
} satisfies ColdScenario;
