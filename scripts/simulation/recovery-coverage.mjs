/** Reports the recovery code that no simulation has reached, from the V8 coverage of the simulations' bundle. */
import { readdirSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { join } from 'node:path';

const RECOVERY_CODE =
  /src\/broker\/log\/(log-loader|recovery\/|journal\/replay|compaction\/complete-swap|directories\/(log-discovery|future-logs))/;

/**
 * Prints the first line of each block that did not run.
 * @param {string} bundle
 * @param {string} directory the `NODE_V8_COVERAGE` directory of all runs of this `bundle`
 */
export function reportCoverage(bundle, directory) {
  const code = readFileSync(bundle, 'utf8');
  const reached = new Uint8Array(code.length);
  for (const name of readdirSync(directory)) {
    /** @type {{ result: import('node:inspector').Profiler.ScriptCoverage[] }} */
    const { result } = JSON.parse(readFileSync(join(directory, name), 'utf8'));
    const ranges = result
      .filter(({ url }) => url.endsWith('/simulate.mjs'))
      .flatMap(({ functions }) => functions.flatMap((each) => each.ranges));
    // Apply the outer ranges first, because a nested range overrides the count of its parent.
    ranges.sort((a, b) => a.startOffset - b.startOffset || b.endOffset - a.endOffset);
    const ran = new Uint8Array(code.length);
    for (const { startOffset, endOffset, count } of ranges) ran.fill(Math.min(count, 1), startOffset, endOffset);
    for (let at = 0; at < ran.length; at++) if (ran[at] === 1) reached[at] = 1;
  }
  const map = new SourceMap(JSON.parse(Buffer.from(code.slice(code.lastIndexOf('base64,') + 7), 'base64').toString()));
  let start = 0;
  let blocks = 0;
  for (const [index, line] of code.split('\n').entries()) {
    const column = reached.subarray(start, start + line.length).indexOf(0);
    const isNewBlock = column > 0 || (column === 0 && reached[start - 1] === 1);
    start += line.length + 1;
    if (!isNewBlock) continue;
    const entry = map.findEntry(index, column);
    if (!('originalSource' in entry)) continue;
    const { originalSource, originalLine } = entry;
    if (!RECOVERY_CODE.test(originalSource)) continue;
    blocks++;
    console.log(`${originalSource.replace(/^.*src\//, 'src/')}:${originalLine + 1}: ${line.trim().slice(0, 100)}`);
  }
  console.log(`${blocks} blocks of the recovery code were not reached`);
}
