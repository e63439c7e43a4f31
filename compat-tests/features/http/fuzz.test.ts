/**
 * Fuzzes the broker with schemathesis, using valid and invalid requests generated from its OpenAPI document. No
 * response may be a 5xx or have an undocumented status, type or shape, and invalid requests must be rejected.
 * `--examples N` sets the number of requests per operation, and `--seed N` selects them.
 */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { exec } from '../../harness/commands.ts';
import { pythonWith } from '../../harness/install.ts';
import { suiteOptions, useBroker } from '../../harness/suite.ts';

const { examples, seed } = suiteOptions({
  examples: { type: 'string', default: '100' },
  seed: { type: 'string', default: '1' },
});
const checks = [
  'not_a_server_error',
  'status_code_conformance',
  'content_type_conformance',
  'response_schema_conformance',
  'negative_data_rejection',
  'unsupported_method',
];

// Shorten the wait for records, so that the fuzzer can send more requests in the available time.
const broker = await useBroker({ http: true, settings: ['http.consume.max.wait.ms=20'] });
const { url } = broker;

test('schemathesis finds no failures', async () => {
  // Schemathesis leaves files in its working directory.
  const place = temporaryDirectory('fuzz');
  // Schemathesis's default list of rejections lacks 414 and 431, the responses to an overlong path parameter and URL.
  const rejections = [400, 401, 403, 404, 405, 406, 409, 414, 415, 422, 428, 429, 431, '5xx'];
  writeFileSync(
    join(place, 'schemathesis.toml'),
    `[checks.negative_data_rejection]\nexpected-statuses = ${JSON.stringify(rejections.map(String))}\n`,
  );
  const args = ['-m', 'schemathesis.cli', 'run', `${url}/openapi.json`, '--seed', seed, '-n', examples];
  const { code, out, err } = await exec(
    [
      pythonWith('features/http'),
      ...args,
      '-c',
      checks.join(','),
      '--continue-on-failure',
      '--no-color',
      // A balance plan may sample the traffic for 30 seconds.
      '--request-timeout',
      '60',
      '--warnings',
      'off',
      // Exclude `streamTopic`, because its response never ends.
      '--exclude-operation-id',
      'streamTopic',
      '--phases',
      'examples,coverage,fuzzing',
    ],
    { cwd: place },
  );
  const failures = out.slice(out.search(/ERRORS|FAILURES/)) + err;
  assert.equal(code, 0, failures.replaceAll(/^(.{300}).+/gm, '$1…').slice(0, 6000));
  const [, cases = '0'] = /(\d+) generated/.exec(out) ?? [];
  console.log(`${cases} requests`);
  assert.ok(Number(cases) > Number(examples));
  assert.ok((await fetch(`${url}/ready`)).ok);
});
