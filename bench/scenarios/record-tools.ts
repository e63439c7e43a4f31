/** The cost of finding, importing and exporting records. CPU time includes both the client and the broker. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startBroker } from '../../compat-tests/harness/broker.ts';
import { outputOf, samsaScript } from '../../compat-tests/harness/commands.ts';
import { post } from '../../compat-tests/harness/http.ts';
import { aptInstall } from '../../compat-tests/harness/install.ts';
import { isCheckout } from '../support/brokers.ts';
import { cpuSeconds, residentMb } from '../support/proc.ts';
import type { ColdScenario } from '../support/scenarios.ts';

const RECORDS = 500_000;

export default {
  title: 'CPU to search and import 500,000 JSON records of 150 bytes, relative to kcat; memory to export a million',
  isCold: true,
  maxRounds: 3,
  async run(name, _timing, { folder, isDurable, profile }) {
    // Apache Kafka has no console.
    if (name === 'kafka') return {};
    aptInstall('kcat');
    const checkout = isCheckout(name) ? name : undefined;
    const nodeArgs = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profile}`];
    const broker = await startBroker({
      http: true,
      under: folder,
      settings: [`samsa.durable=${isDurable}`],
      checkout,
      nodeArgs,
    });
    const { pid, address, url, home } = broker;
    const cpuOf = async (line: string): Promise<number> => {
      const before = cpuSeconds(pid);
      const env = { TIMEFORMAT: '%U %S', LC_ALL: 'C' };
      const times = await outputOf(['bash', '-c', `{ time ${line} >output 2>&3; } 3>&2 2>&1`], { cwd: home, env });
      return times.split(' ').reduce((sum, each) => sum + Number(each), cpuSeconds(pid) - before);
    };
    try {
      writeInput(home);
      await post(`${url}/topics`, { name: 'orders', partitions: 3 });
      const kcatProduce = await cpuOf(`kcat -P -b ${address} -t orders <plain`);
      const kcatSearch = await cpuOf(`kcat -Ceq -b ${address} -t orders | grep -w ORD-1234`);
      const before = cpuSeconds([pid, process.pid]);
      assert.equal(await countAll(url, 'order=newest&decode=true&max=50&search=order.id:ORD-1234'), 1);
      const searchCpuSeconds = cpuSeconds([pid, process.pid]) - before;
      const samsa = `"${process.execPath}" ${nodeArgs.join(' ')} "${samsaScript(checkout)}"`;
      const importCpuSeconds = await cpuOf(`${samsa} produce orders --json -b ${address} <json`);
      const resident = [residentMb(pid)];
      assert.equal(await countAll(url, 'raw=true&max=1000', () => resident.push(residentMb(pid))), 2 * RECORDS);
      return {
        searchCpuSeconds,
        searchRatio: searchCpuSeconds / kcatSearch,
        importCpuSeconds,
        importRatio: importCpuSeconds / kcatProduce,
        exportGrowthMb: Math.max(...resident) - resident[0]!,
      };
    } finally {
      await broker.close();
    }
  },
} satisfies ColdScenario;

/** Writes the same values as plain lines, and as `samsa consume --json` prints them. */
function writeInput(directory: string): void {
  const values = Array.from({ length: RECORDS }, (_, at) => {
    const start = `{"order":{"id":"ORD-${at}","status":"paid","cents":${at % 9973}},"customer":{"city":"Linz"},"note":"`;
    return `${start.padEnd(148, 'leave at the door ')}"}`;
  });
  const lines = values.map((value, offset) =>
    JSON.stringify({ topic: 'orders', partition: 0, offset, timestamp: Date.now(), key: null, value, headers: {} }),
  );
  writeFileSync(join(directory, 'plain'), values.join('\n'));
  writeFileSync(join(directory, 'json'), lines.join('\n'));
}

/** Follows the pages of a query, as the console does. */
async function countAll(url: string, query: string, onPage?: () => void): Promise<number> {
  let count = 0;
  for (let page = { more: true, next: {}, messages: [] }; page.more; count += page.messages.length) {
    const response = await fetch(`${url}/consume?topic=orders&${query}&${new URLSearchParams(page.next)}`);
    assert.equal(response.status, 200);
    page = JSON.parse(await response.text());
    onPage?.();
  }
  return count;
}
