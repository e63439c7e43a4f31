/** Compares the output that a page shows with what a command has printed. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { folder } from '../harness/install.ts';

/** The first code block in a language after a heading. */
export function blockOf(page: string, heading: string, language: string): string {
  const text = readFileSync(folder('..', page), 'utf8');
  const [, code] = new RegExp(`# ${heading}\n.*?^\`\`\`${language}\n(.*?)^\`\`\`$`, 'ms').exec(text) ?? [];
  return code ?? assert.fail(`${page} has no ${language} under ${heading}`);
}

/** A page may wrap lines, and replace text with `…`. */
export function assertShows(page: string, heading: string, output: string): void {
  // The number of runs that chaos plans depends on how the client batches.
  const normalize = (text: string) => text.replaceAll(/(?<= 1\/)\d+|\d+(?= other fault)/g, 'N').replaceAll(/\s+/g, ' ');
  // Chaos reports its waits only in runs that take long.
  let rest = normalize(output.replaceAll(/^ {2}waiting for .*\n/gm, ''));
  for (const part of normalize(blockOf(page, heading, 'text')).split('…')) {
    const index = rest.indexOf(part.trim());
    assert.notEqual(index, -1, `${page} shows "${part}", but the output is:\n${output}`);
    rest = rest.slice(index + part.trim().length);
  }
}
