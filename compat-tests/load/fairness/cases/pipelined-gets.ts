/** A test case in which HTTP clients pipeline thousands of requests and then disconnect. */

import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuMsOf } from '../../../harness/proc.ts';
import type { Case } from '../case.ts';

const connections = 200;
const requests = 5_000;
const soonMs = 3_000;
const watchMs = 1_000;
/** The allowed increase in the broker's CPU usage after the load, as a fraction of a core. */
const moreShare = 0.1;

export const pipelinedGets: Case = {
  name: `${connections} connections pipeline ${requests} GETs each and hang up`,
  async run({ url, pid }) {
    const shareBefore = await processorShare(pid);
    const bytes = Buffer.from('GET /topics HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n'.repeat(requests));
    await Promise.all(
      Array.from({ length: connections }, async () => {
        const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => {});
        await new Promise((resolve) => {
          socket.once('close', resolve);
          socket.write(bytes, () => socket.destroy());
        });
      }),
    );
    await sleep(soonMs);
    const share = await processorShare(pid);
    const percent = (of: number) => `${(100 * of).toFixed(0)} %`;
    const report = `uses ${percent(share)} of a core ${soonMs / 1000} s later, ${percent(shareBefore)} before`;
    if (share > shareBefore + moreShare) throw new Error(report);
    return report;
  },
};

async function processorShare(pid: number) {
  const before = cpuMsOf(pid);
  await sleep(watchMs);
  return (cpuMsOf(pid) - before) / watchMs;
}
