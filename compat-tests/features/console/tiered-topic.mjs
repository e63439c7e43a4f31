/** A `console.mjs` scenario: the page of a topic whose old segments are tiered to a directory. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { onPage, seriousOn } from './browser.mjs';
import { post } from './data.mjs';

/** @param withBroker runs a callback against a broker started with the given settings */
export function showsWhatIsWhere(withBroker) {
  const store = mkdtempSync(join(tmpdir(), 'console-tier-'));
  const settings = [
    `samsa.remote.storage=${pathToFileURL(store)}`,
    'log.segment.bytes=1048576',
    'log.local.retention.bytes=1',
  ];
  return withBroker(settings, async ({ url }) => {
    await post(`${url}/topics`, { name: 'archive' });
    for (let at = 0; at < 3; at++) await post(`${url}/produce`, { topic: 'archive', value: 'x'.repeat(600_000) });
    await onPage(`${url}/#/topics/archive/partitions`, async (page) => {
      await page.getByRole('row', { name: /0 to 1 2 to 2$/ }).waitFor();
      await page.getByText(/In remote storage: 1\.\d+ MB/).waitFor();
      await seriousOn(page, 'a tiered topic');
    });
  }).finally(() => rmSync(store, { recursive: true }));
}
