/**
 * Node aborts if a garbage collection inside a fast API call deoptimizes the caller (nodejs/node#66870). Each case runs
 * Samsa's code in a process in which that happens. The flags only choose the moments of optimization and collection.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { expect, test } from 'vitest';

const FLAGS = ['--allow-natives-syntax', '--expose-gc', '--single-threaded', '--no-incremental-marking'];
const EXPORTS = `
  export * from './protocol/wire/copy.ts';
  export { tuneEngine } from './src/common/platform/tune-engine.ts';
  export { detach } from './src/services/http/messages/message-memory.ts';`;

const [bundle] = buildSync({
  stdin: { contents: EXPORTS, resolveDir: join(import.meta.dirname, '../..') },
  bundle: true,
  platform: 'node',
  format: 'iife',
  globalName: 'samsa',
  write: false,
  logLevel: 'error',
}).outputFiles;

/** A small buffer gets its memory on first use, which here takes the process past V8's limit for such memory. */
const SMALL_BUFFERS = {
  input: 'Buffer.alloc(60)',
  count: 15_000,
  before: 'globalThis.ballast = new ArrayBuffer(32 * 1024 ** 2 - 300_000)',
  flags: [],
};
/** A concatenated string is flattened on first use, which here fills the old generation. */
const CONCATENATIONS = {
  input: '(n < 0 ? "" : text) + n',
  count: 300,
  before: '',
  flags: ['--initial-old-space-size=8'],
};
/** The call must be inlined into the function that is deoptimized. */
const INLINING = ['--max-inlined-bytecode-size=5000', '--max-inlined-bytecode-size-cumulative=20000'];
const MESSAGES = {
  ...SMALL_BUFFERS,
  input: '({ key: null, value: large.subarray(0, 60), headers: [] })',
  flags: INLINING,
};

const TUNE = 'tuneEngine("broker")';
/** Node 24 also crashes on a string that has been measured. It runs only the `samsa` command, which sets the flag. */
const TUNE_ON_24 = process.versions.node.startsWith('24.') ? TUNE : '';

test.each([
  ['copyBytes(large, input, 1)', SMALL_BUFFERS, ''],
  ['copyBytes(input, large, 1)', SMALL_BUFFERS, ''],
  ['copyString(input, "abc")', SMALL_BUFFERS, ''],
  ['copyString(large, input)', CONCATENATIONS, TUNE_ON_24],
  ['detach(input) ?? 0', MESSAGES, ''],
  ['input.indexOf(7)', SMALL_BUFFERS, TUNE],
])('%s survives a collection inside the call (case %#)', (call, { input, count, before, flags }, setup) => {
  const program = `${bundle!.text}
    const { copyBytes, copyString, detach, tuneEngine } = samsa;
    ${setup};
    const large = Buffer.alloc(100), text = 'x'.repeat(100_000);
    const make = (n) => ${input}, call = (input) => ${call};
    const inputs = Array.from({ length: ${count} }, (_, n) => make(n)), few = [make(-1)];
    function work(inputs, extra) {
      let sum = 0;
      for (let n = 0; n < inputs.length; n++) sum += call(inputs[n]);
      return extra === null ? sum : extra();
    }
    %PrepareFunctionForOptimization(work);
    %PrepareFunctionForOptimization(call);
    for (let n = 0; n < 3000; n++) call(few[0]);
    gc();

    // The optimized code refers to this function, so the collection that frees it deoptimizes the code.
    globalThis.extra = new Function('return 1');
    for (let n = 0; n < 3; n++) work(few, globalThis.extra), work(few, null);
    %OptimizeFunctionOnNextCall(work);
    work(few, null);
    delete globalThis.extra;
    setTimeout(() => {
      ${before};
      work(inputs, null);
      console.log('survived');
    });`;

  const args = [...FLAGS, '--max-old-space-size=64', ...flags];
  const { stdout, stderr } = spawnSync(process.execPath, args, { input: program, encoding: 'utf8' });
  expect({ stdout, stderr }).toEqual({ stdout: 'survived\n', stderr: '' });
});
