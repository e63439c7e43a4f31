/**
 * Tests kafka-broker-api-versions, kafka-metadata-quorum, kafka-features, kafka-cluster, kafka-client-metrics and
 * kafka-delegation-tokens.
 */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { featureRelease } from '../../../harness/install.ts';
import type { Hidden } from '../../../harness/java/toolbox.ts';
import { file, run } from '../transcripts.ts';

/** Masks the metadata log's offsets and times, including the padding that depends on their width. */
const moving: [RegExp, Hidden] = [
  /\b(LeaderEpoch|HighWatermark|MaxFollowerLag|MaxFollowerLagTimeMs):\s+\d+/g,
  [/^(\d+\s+<id>\s+)\d+\s+(0\s+)<ms>(\s+)<ms>/g, '$1<offset>\t$2<ms>$3<ms>'],
];

export function clusterScenarios(logDirs: string[]): void {
  // This scenario must run first, because Samsa starts to advertise the telemetry APIs once a later scenario creates a
  // client metrics subscription.
  test('kafka-broker-api-versions', async () => {
    await run('kafka-broker-api-versions', { hides: [/id: \d+ rack: null/g] });
  });

  test('kafka-metadata-quorum', async () => {
    for (const at of ['', ' --bootstrap-controller {controller}']) {
      const status = await run(`kafka-metadata-quorum${at} describe --status`, { hides: [moving[0]] });
      assert.match(status.out, /LeaderId:\s+1\n[\s\S]*CurrentVoters:\s+\[\{"id": 1, [\s\S]*CurrentObservers:\s+\[\]/);
      await run(`kafka-metadata-quorum${at} describe --replication`, { hides: moving });
      await run(`kafka-metadata-quorum${at} describe --replication --human-readable`, {
        hides: [/\d+ ms ago/g, [/^(\d+\s+<id>\s+)\d+/g, '$1<offset>'], [/\s{2,}/g, '  ']],
      });
    }
    await run(
      'kafka-metadata-quorum remove-controller --controller-id 9 --controller-directory-id AAAAAAAAAAAAAAAAAAAAAQ',
    );
    await run(
      'kafka-metadata-quorum --bootstrap-controller {controller} remove-controller --controller-id 9 --controller-directory-id AAAAAAAAAAAAAAAAAAAAAQ',
    );
    await run(
      'kafka-metadata-quorum remove-controller --controller-id 9 --controller-directory-id AAAAAAAAAAAAAAAAAAAAAQ --dry-run',
    );
  });

  test('kafka-metadata-quorum add-controller: an existing voter', async () => {
    const lines = [
      'process.roles=controller',
      'node.id=1',
      'controller.listener.names=CONTROLLER',
      'listeners=CONTROLLER://127.0.0.1:19093',
      `log.dirs=${logDirs}`,
    ];
    const config = file('controller.properties', `${lines.join('\n')}\n`);
    for (const at of ['', ' --bootstrap-controller {controller}']) {
      await run(`kafka-metadata-quorum${at} --command-config ${config} add-controller --dry-run`);
      const { code } = await run(`kafka-metadata-quorum${at} --command-config ${config} add-controller`);
      assert.equal(code, 1);
    }
  });

  test('kafka-features', async () => {
    const features = { hides: [/Epoch: \d+/g] };
    for (const at of ['', ' --bootstrap-controller {controller}']) {
      await run(`kafka-features${at} describe`, features);
    }
    await run('kafka-features upgrade --feature metadata.version=99');
    await run('kafka-features upgrade --feature no.such.feature=1');
    await run(`kafka-features upgrade --release-version ${featureRelease} --dry-run`);
    await run('kafka-features downgrade --feature group.version=0 --dry-run');
    await run('kafka-features downgrade --feature group.version=0');
    await run('kafka-features describe', features);
    await run('kafka-features upgrade --feature group.version=1');
    await run('kafka-features disable --feature streams.version');
    await run('kafka-features disable --feature no.such.feature');
    await run('kafka-features describe', features);
    await run('kafka-features --bootstrap-controller {controller} upgrade --feature streams.version=1');
    await run('kafka-features downgrade --release-version 3.9-IV0');
    await run('kafka-features downgrade --metadata 4.0-IV0 --unsafe');
    await run('kafka-features downgrade --feature metadata.version=29 --dry-run');
    await run('kafka-features downgrade --feature kraft.version=0');
    await run('kafka-features version-mapping');
    await run('kafka-features version-mapping --release-version 4.0-IV3');
    await run('kafka-features feature-dependencies --feature transaction.version=2 --feature group.version=1');
    await run('kafka-features describe', features);
  });

  test('kafka-cluster', async () => {
    const { out } = await run('kafka-cluster cluster-id');
    assert.match(out, /^Cluster ID: [\w-]{22}\s/);
    await run('kafka-cluster list-endpoints');
    await run('kafka-cluster list-endpoints --include-fenced-brokers');
    await run('kafka-cluster list-endpoints --bootstrap-controller {controller}');
    await run('kafka-cluster cluster-id --bootstrap-controller {controller}');
    await run('kafka-cluster unregister --id 7');
    await run('kafka-cluster unregister --id 7 --bootstrap-controller {controller}');
  });

  test('kafka-client-metrics', async () => {
    await run(
      'kafka-client-metrics --alter --name slow-consumers --metrics org.apache.kafka.consumer. --interval 30000 --match client_id=app.*',
    );
    await run('kafka-client-metrics --describe --name slow-consumers');
    await run('kafka-client-metrics --list');
    await run('kafka-client-metrics --describe');
    await run('kafka-client-metrics --alter --name slow-consumers --interval 5');
    await run('kafka-client-metrics --alter --name slow-consumers --match nobody=1');
    await run('kafka-client-metrics --alter --name slow-consumers --interval=');
    await run('kafka-client-metrics --describe --name slow-consumers');
    await run('kafka-client-metrics --alter --generate-name --metrics *', { hides: [/<id>/g] });
    await run('kafka-client-metrics --delete --name slow-consumers');
    await run('kafka-client-metrics --delete --name slow-consumers');
    await run('kafka-client-metrics --describe --name slow-consumers');
  });

  test('kafka-delegation-tokens: rejected without authentication', async () => {
    const config = `--command-config ${file('client.properties', 'security.protocol=PLAINTEXT\n')}`;
    await run(`kafka-delegation-tokens ${config} --create --max-life-time-period -1 --renewer-principal User:bob`);
    await run(`kafka-delegation-tokens ${config} --renew --renew-time-period -1 --hmac c2VjcmV0`);
    await run(`kafka-delegation-tokens ${config} --expire --expiry-time-period -1 --hmac c2VjcmV0`);
    await run(`kafka-delegation-tokens ${config} --describe --owner-principal User:bob`);
  });
}
