/**
 * `samsa chaos` must find every bug planted in the billing service with no hint about the fault, and pass every
 * corrected version.
 *
 *   --replays N           how often each printed replay command runs; 9 in 10 must reproduce the failure
 *   --runs N              the runs with a fault for each corrected application (default: every kind of fault)
 *   --protocol consumer   the group protocol of librdkafka and Java; `streams` for Kafka Streams
 *   --brokers N           runs a cluster
 */
import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import type { Command } from '../../harness/commands.ts';
import { folder } from '../../harness/install.ts';
import { fullTest, isShort, step, suiteOptions } from '../../harness/suite.ts';
import { applications, ORDERS, streams, type Version } from './applications.ts';
import { assertFails, assertPasses, HERE, LOSS_TIMEOUT, Project } from './support.ts';

const { replays, runs, protocol, brokers } = suiteOptions({
  replays: { type: 'string', default: '10' },
  runs: { type: 'string' },
  protocol: { type: 'string' },
  brokers: { type: 'string' },
});

const RESET = { before: 'rm -rf database && mkdir database' };
const JUDGES = {
  records: {},
  check: {
    ...RESET,
    check: `test "$(for row in database/*; do cat "$row"; echo; done | sort | xargs)" = "${ORDERS.join(' ')}"`,
  },
  'exactly-once': { 'exactly-once': true },
};

function projectOf(command: Command, options: object): Project {
  const config = { command, init: folder(HERE, 'orders.yaml'), brokers, ...options };
  return new Project(config, { DATABASE: 'database', GROUP_PROTOCOL: protocol });
}

const selected = (version: Version) =>
  applications(version).filter(
    ({ client, design }) => !isShort || (client === 'librdkafka' && design === 'swallowed-error'),
  );

for (const { client, design, bug, problem, judge = 'records', command } of selected('buggy')) {
  describe.concurrent(client, () => {
    describe(design, { concurrent: false }, () => {
      let project: Project;
      let replay: string;

      step(`an application that ${bug} is found`, async () => {
        project = projectOf(command(), { ...JUDGES[judge], ...LOSS_TIMEOUT });
        const result = await project.report();
        assertFails(result, problem);
        replay = result.runs.at(-1)!.replay;
      });

      step('the replay command reproduces it', async () => {
        let reproduced = 0;
        for (let i = 0; i < Number(replays); i++) {
          const result = await project.report(replay);
          if (result.code === 1 && result.runs.at(-1)?.problem === problem) reproduced++;
        }
        assert.ok(reproduced >= 0.9 * Number(replays), `${reproduced} of ${replays}`);
      });
    });
  });
}

for (const { client, design, judge = 'records', command } of selected('fixed')) {
  test.concurrent(`${client}: the corrected ${design} application passes`, async () => {
    assertPasses(await projectOf(command(), { ...JUDGES[judge], runs }).report());
  });
}

fullTest('Kafka Streams with exactly-once passes', async () => {
  assertPasses(await projectOf(streams('Sales'), { ...RESET, 'exactly-once': true, runs }).report());
});
