/**
 * A vitest reporter that writes the test counts to the file named by SAMSA_TEST_COUNTS, for scripts/test/vitest.mjs.
 */
import { writeFileSync } from 'node:fs';

const SLOW_FILE_SECONDS = 15;

export default class CountsReporter {
  /**
   * @param {import('vitest/node').TestModule[]} modules
   * @param {unknown[]} unhandledErrors
   */
  onTestRunEnd(modules, unhandledErrors) {
    let passed = 0;
    let failed = unhandledErrors.length;
    for (const module of modules) {
      // `.ci/run` lists these times. Each compatibility suite is a named project.
      const { collectDuration, duration } = module.diagnostic();
      const seconds = Math.round((collectDuration + duration) / 1000);
      const { name } = module.project;
      if (name !== '' || seconds >= SLOW_FILE_SECONDS) {
        console.log(`# ${name || module.relativeModuleId} took ${seconds} s`);
      }
      // Count module-level errors as failures too. They occur when a test file cannot be imported or one of its hooks
      // fails.
      failed += module.errors().length;
      for (const suite of module.children.allSuites()) failed += suite.errors().length;
      for (const test of module.children.allTests()) {
        const { state } = test.result();
        if (state === 'passed') passed += 1;
        else if (state !== 'skipped') failed += 1;
      }
    }
    writeFileSync(process.env.SAMSA_TEST_COUNTS ?? '', JSON.stringify({ passed, failed }));
  }
}
