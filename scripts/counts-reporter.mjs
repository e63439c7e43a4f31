/** A vitest reporter that writes the test counts to the file named by SAMSA_TEST_COUNTS, for scripts/test.mjs. */
import { writeFileSync } from 'node:fs';

export default class CountsReporter {
  onTestRunEnd(modules, unhandledErrors) {
    let passed = 0;
    let failed = unhandledErrors.length;
    for (const module of modules) {
      // A file whose import or hooks failed has module-level errors in addition to its test errors.
      failed += module.errors().length;
      for (const suite of module.children.allSuites()) failed += suite.errors().length;
      for (const test of module.children.allTests()) {
        const { state } = test.result();
        if (state === 'passed') passed += 1;
        else if (state !== 'skipped') failed += 1;
      }
    }
    writeFileSync(process.env.SAMSA_TEST_COUNTS, JSON.stringify({ passed, failed }));
  }
}
