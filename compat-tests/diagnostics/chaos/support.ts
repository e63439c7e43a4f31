/** Runs `samsa chaos` as a user would, in a shell and in a project directory. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import type { Report } from '../../../src/chaos/report/format.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type ExecResult, exec, samsaScript } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { isShort } from '../../harness/suite.ts';

export interface Result extends Report {
  readonly code: number | null;
  /** The progress and the last run, for the message of an assertion. */
  readonly details: string;
}

export const HERE = 'diagnostics/chaos';
/** A loss is reported after `timeout`, and its control takes as long again. The short suites wait half of the default. */
export const LOSS_TIMEOUT = isShort ? { timeout: '30s' } : {};

export class Project {
  readonly directory = temporaryDirectory('chaos');
  readonly #env: NodeJS.ProcessEnv;

  /** @param config the content of samsa-chaos.yaml. In its commands, `$SHOP` is shop.py. */
  constructor(config: string | object, env: NodeJS.ProcessEnv = {}) {
    this.write('samsa-chaos.yaml', typeof config === 'string' ? config : JSON.stringify(config));
    const PATH = [dirname(pythonWith(HERE)), process.env.PATH].join(delimiter);
    this.#env = { PATH, NODE: process.execPath, MAIN: samsaScript(), SHOP: folder(HERE, 'shop.py'), ...env };
    // Under npm, a replay command would start with npx.
    this.#env.npm_command = undefined;
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.directory, name), text);
  }

  shell(line: string): Promise<ExecResult> {
    return exec(['sh', '-c', `samsa() { "$NODE" "$MAIN" "$@"; }; ${line}`], { cwd: this.directory, env: this.#env });
  }

  async report(line = 'samsa chaos'): Promise<Result> {
    const { code, out, err } = await this.shell(line.replace('samsa chaos', '$& --json'));
    assert.notEqual(out, '', err);
    const report: Report = JSON.parse(out);
    console.log(err);
    return { ...report, code, details: err + JSON.stringify(report.runs.at(-1), null, 2) };
  }
}

/** The command that tries every fault, or only the given one. */
export const chaosWith = (fault?: string): string =>
  fault === undefined ? 'samsa chaos' : `samsa chaos --replay ${fault} --runs 1`;

export function assertFails({ code, runs, details }: Result, problem: string, cause = /./): void {
  assert.equal(code, 1, details);
  assert.equal(runs.at(-1)?.problem, problem, details);
  assert.match(runs.at(-1)?.likelyMistake ?? '', cause, details);
}

export function assertPasses({ code, runs, details }: Result): void {
  assert.equal(code, 0, details);
  // A later moment may not come about in every run, but each first one must.
  const skipped = runs.filter(({ fault, status }) => status === 'skipped' && fault.split(':')[2] === '1');
  assert.deepEqual(skipped, []);
}
