/**
 * Fuzzes the broker with schemathesis, using valid and invalid requests generated from its OpenAPI document. No
 * response may be a 5xx or have an undocumented status, type or shape, and invalid requests must be rejected.
 * `EXAMPLES` sets the number of requests per operation, and `SEED` selects them.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startSamsaWithHttp } from '../../harness/broker.ts';
import { pythonWith } from '../../harness/install.ts';

const examples = process.env.EXAMPLES ?? '100';
const seed = process.env.SEED ?? '1';
const checks = [
  'not_a_server_error',
  'status_code_conformance',
  'content_type_conformance',
  'response_schema_conformance',
  'negative_data_rejection',
  'unsupported_method',
];

const python = pythonWith('features/http');
// Shorten the wait for records, so that the fuzzer can send more requests in the available time.
const broker = await startSamsaWithHttp({ settings: ['http.consume.max.wait.ms=20'] });
const { url } = broker;
const place = mkdtempSync(join(tmpdir(), 'samsa-fuzz-'));
// Schemathesis's default list of rejections lacks 414 and 431, the responses to an overlong path parameter and URL.
const rejections = [400, 401, 403, 404, 405, 406, 409, 414, 415, 422, 428, 429, 431, '5xx'];
writeFileSync(
  join(place, 'schemathesis.toml'),
  `[checks.negative_data_rejection]\nexpected-statuses = ${JSON.stringify(rejections.map(String))}\n`,
);
try {
  const args = ['-m', 'schemathesis.cli', 'run', `${url}/openapi.json`, '--seed', seed, '-n', examples];
  const { code, output } = await run(python, [
    ...args,
    ...['-c', checks.join(','), '--continue-on-failure', '--no-color', '--request-timeout', '30', '--warnings', 'off'],
    // Exclude `streamTopic`, because its response never ends.
    ...['--exclude-operation-id', 'streamTopic', '--phases', 'examples,coverage,fuzzing'],
  ]);
  const [, cases = '0'] = /(\d+) generated/.exec(output) ?? [];
  const holds = code === 0 && Number(cases) > Number(examples) && (await fetch(`${url}/ready`)).ok;
  console.log(`${holds ? 'ok' : 'not ok'} schemathesis finds no failures in ${cases} requests`);
  const failures = output.slice(output.search(/ERRORS|FAILURES/));
  if (!holds) console.error(failures.replaceAll(/^(.{300}).+/gm, '$1…').slice(0, 6000));
  process.exitCode = holds ? 0 : 1;
} finally {
  await broker.stop();
  rmSync(place, { recursive: true, force: true });
}

function run(command, args) {
  return new Promise((resolve) => {
    // Run schemathesis in a separate directory, because it leaves files in its working directory.
    const child = spawn(command, args, { cwd: place, stdio: ['ignore', 'pipe', 'pipe'] });
    const output = [];
    child.stdout.on('data', (chunk) => output.push(chunk));
    child.stderr.on('data', (chunk) => output.push(chunk));
    child.on('close', (code) => resolve({ code, output: Buffer.concat(output).toString() }));
  });
}
