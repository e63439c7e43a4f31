/** Makes a vitest project of each suite that `run.ts` has selected. */
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { suites } from '../../../test/manifest.ts';
import { folder } from '../install.ts';
import { pool } from './pool.ts';

export interface Selection {
  readonly names: string[];
  /** `by tier` is the short form for the suites of the gate, and the full form for the others. */
  readonly form: 'short' | 'full' | 'by tier';
  /** Options for the suites, which override those in the manifest. */
  readonly args: string[];
}

/** A scenario of a short form that takes this long has hung. Full forms have only the nightly tier's timeout. */
const TIMEOUT_MS = { gate: 10 * 60_000, release: 30 * 60_000 };

const { names, form, args }: Selection = JSON.parse(process.env.COMPAT_SELECTION!);

function projectOf(name: string): TestProjectInlineConfiguration {
  const { tier, files, full = '', short = full, setup, isSandboxed = false, isAlone } = suites[name]!;
  const missing = files.find((file) => !existsSync(folder(file)));
  // Vitest ignores a missing file as long as another project has tests.
  if (missing !== undefined) throw new Error(`suite ${name} lists ${missing}, which does not exist`);
  const isShort = form === 'short' || (form === 'by tier' && tier === 'gate');
  const timeoutMs = isShort ? TIMEOUT_MS[tier] : 0;
  const runsAlone = isAlone || form === 'full' || names.length === 1;
  return {
    test: {
      name,
      root: folder(),
      include: [...files],
      env: { COMPAT_OPTIONS: JSON.stringify([...(isShort ? short : full).split(' ').filter(Boolean), ...args]) },
      globalSetup: setup === undefined ? [] : [folder(setup)],
      setupFiles: [folder('harness/vitest/setup.ts')],
      pool: pool({ isSandboxed }),
      // At least two suites run side by side, because they spend most of their time waiting.
      maxWorkers: runsAlone ? 1 : Math.max(2, availableParallelism()),
      testTimeout: timeoutMs,
      hookTimeout: timeoutMs,
      alias: [{ find: /^samsa-kafka(\/\w+)?$/, replacement: folder('..', 'dist$1', 'index.js') }],
      server: { deps: { external: [/\/dist\//] } },
    },
  };
}

/** Starts the suites in the order in which they were selected. */
class InOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return files.toSorted((a, b) => names.indexOf(a.project.name) - names.indexOf(b.project.name));
  }
}

export default defineConfig({
  test: { projects: names.map(projectOf), sequence: { sequencer: InOrder }, teardownTimeout: 120_000 },
});
