/** The vitest reporter of `npm test`: a dot for each test file that passes, and the details of each failure. */
import { MinimalReporter } from 'vitest/node';

const DOTS_PER_LINE = 80;

export default class QuietReporter extends MinimalReporter {
  #dots = 0;

  /**
   * @override
   * @param {import('vitest/node').TestModule} module
   */
  onTestModuleEnd(module) {
    if (module.ok()) process.stdout.write('.');
    if (!module.ok() || ++this.#dots % DOTS_PER_LINE === 0) process.stdout.write('\n');
    super.onTestModuleEnd(module);
  }

  /**
   * Replaces vitest's totals, which count the tests of other tiers as skipped. scripts/test/vitest.mjs prints ours.
   * @override
   */
  reportTestSummary() {
    this.log(`\nFinished in ${Math.round((this.end - this.start) / 1000)} s`);
  }
}
