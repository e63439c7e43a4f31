/** Installs the development tools, and the libraries against whose types the suites and benchmarks are checked. */
import { ensureInstalled } from './common/bootstrap.mjs';

ensureInstalled();
const { npmInstall } = await import('../compat-tests/harness/install.ts');
for (const path of ['.', '../bench/bullmq']) npmInstall(path);
