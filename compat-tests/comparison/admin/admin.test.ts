/**
 * Sends the same generated Java Admin client calls to Samsa and to Apache Kafka, each with its authorizer, and compares
 * results, error classes and the configs that errors name.
 *
 * The calls are valid and invalid, and some go to the controller listener. Apache Kafka responds to a change before its
 * broker applies it, so a read whose results differ is repeated for 5 s.
 *
 * Not compared: the wording of messages and documentation, addresses, paths, UUIDs, loggers except `root`, configs with
 * another default, and `kraft.version`. Broker configs are altered only through brokers, because Apache Kafka's
 * controller accepts values that Samsa's rejects as unusable. AlterConfigs, delegation tokens of authenticated users
 * and PushTelemetry are in the `differential` suite.
 *
 *   --seeds N,…   each seed selects the calls to new brokers (1)
 *   --calls N     per seed (400)
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { beforeAll, describe, test } from 'vitest';
import type { Kind } from '../../harness/broker-process.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type ExecResult, exec } from '../../harness/commands.ts';
import { compileJava, loggingJvm, quickJvm } from '../../harness/java/jvm.ts';
import { suiteOptions, useBroker } from '../../harness/suite.ts';

const options = suiteOptions({ seeds: { type: 'string', default: '1' }, calls: { type: 'string', default: '400' } });
const CLASSES = [
  'Brokers',
  ...['', 'Topic', 'Config', 'Security', 'Cluster', 'Group', 'Admin'].map((of) => `${of}Calls`),
];
/** Both brokers use the same settings, so that the configs they report can be compared. */
const settings = [
  'node.id=1',
  'process.roles=broker,controller',
  'controller.listener.names=CONTROLLER',
  'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'offsets.topic.replication.factor=1',
  'transaction.state.log.replication.factor=1',
  'transaction.state.log.min.isr=1',
  'share.coordinator.state.topic.replication.factor=1',
  'share.coordinator.state.topic.min.isr=1',
  'group.initial.rebalance.delay.ms=0',
];

describe.each(options.seeds.split(','))('seed %s', async (seed) => {
  const directories = temporaryDirectory('admin-calls');
  const dirs = (kind: Kind) => ['first', 'second'].map((name) => join(directories, kind, name));
  const kafka = await useBroker({ kind: 'kafka', java: loggingJvm, settings, logDirs: dirs('kafka') });
  const samsa = await useBroker({ logDirs: dirs('samsa') });
  const listeners = `PLAINTEXT://${samsa.address},CONTROLLER://${samsa.controllerAddress}`;
  samsa.settings = [...settings, `listeners=${listeners}`, `advertised.listeners=${listeners}`];
  /** The program reports each call on standard error, in a line that starts with `same` or `differs`. */
  let report: ExecResult;

  beforeAll(async () => {
    const both = [samsa, kafka].map(({ address, controllerAddress }) => `${address},${controllerAddress}`);
    const classPath = compileJava('comparison/admin', CLASSES);
    report = await exec(['java', ...quickJvm, '-cp', classPath, 'AdminCalls', ...both, seed, options.calls]);
  });

  test('all calls completed', () => {
    assert.equal(report.code, 0, report.err.replaceAll(/^same .*\n/gm, ''));
  });

  test('the results are identical', () => {
    const same = report.err.match(/^same /gm)?.length ?? 0;
    const differences = Array.from(report.err.matchAll(/^differs (.*)/gm), ([, line]) => line!.split('\t'));
    assert.deepEqual(differences, []);
    assert.ok(same > 0);
    console.log(`${same} identical results`);
  });
});
