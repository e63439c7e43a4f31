/** Tests what the CLI and the HTTP API report about a tiered topic whose remote storage initially rejects uploads. */
import { expect, onTestFinished, test } from 'vitest';
import { cli } from '../../cli/commands/support.ts';
import { startHttp } from '../../services/http/support.ts';
import { eventually } from '../../support/eventually.ts';
import { fakeS3, listen } from './fake-s3.ts';

test("the CLI and the HTTP API show a tiered topic's local and remote data, and the reason why its uploads are failing", async () => {
  const s3 = fakeS3();
  let hasBucket = false;
  const server = await listen((request, response) =>
    hasBucket ? s3(request, response) : response.writeHead(404).end('<Error><Code>NoSuchBucket</Code></Error>'),
  );
  onTestFinished(server.close);
  const { port, call } = await startHttp({
    'samsa.remote.storage': 's3://bucket',
    'samsa.remote.storage.s3.endpoint': server.url,
    'samsa.remote.storage.s3.access.key.id': 'samsa',
    'samsa.remote.storage.s3.secret.access.key': 'very-secret',
    'remote.log.manager.task.retry.backoff.ms': '20',
    'remote.log.manager.task.retry.backoff.max.ms': '20',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  });
  const samsa = async (...args: string[]) => (await cli(port, args)).stdout;
  // Retry the command, because a busy broker may be slow to report its state.
  const prints = (args: string[], text: RegExp) => eventually(async () => expect(await samsa(...args)).toMatch(text));
  const tiers = async () => (await call('GET', '/topics/orders')).body.tiers;
  await call('POST', '/topics', { name: 'plain', configs: { 'remote.storage.enable': 'false' } });
  await call('POST', '/topics', {
    name: 'orders',
    configs: { 'internal.segment.bytes': 1100, 'local.retention.bytes': 1 },
  });
  // Each record is a 670-byte batch, and so fills a segment.
  for (let at = 0; at < 3; at++) await call('POST', '/produce', { topic: 'orders', value: 'x'.repeat(600) });

  await eventually(async () => {
    expect(await tiers()).toEqual({
      localBytes: 3 * 670,
      remoteBytes: 0,
      failure: expect.stringContaining('NoSuchBucket. Create the bucket'),
      partitions: [{ partition: 0, localStart: 0, remoteEnd: null }],
    });
  });
  for (const command of ['doctor', 'cluster']) {
    await prints(
      [command],
      /remote storage has been failing on broker 1 .* of 1 partition are waiting for upload.*Create the bucket/s,
    );
  }
  await prints(['topic', 'describe', 'orders'], /remote storage error: cannot write orders-/);
  expect(JSON.stringify((await call('GET', '/cluster/brokers/1/configs')).body)).toMatch(
    /^(?!.*very-secret).*secret\.access\.key/,
  );

  hasBucket = true;
  const partitions = [{ partition: 0, localStart: 2, remoteEnd: 2 }];
  await eventually(async () => {
    expect(await tiers()).toEqual({ localBytes: 670, remoteBytes: 2 * 670, failure: null, partitions });
  });
  await prints(
    ['topic', 'describe', 'orders'],
    /670 bytes on the leaders' disks, 1340 bytes in remote storage\n.*END +LOCAL-START +REMOTE-END\n.* 0 +3 +2 +2\n/,
  );
  expect(await samsa('doctor')).not.toContain('remote storage');
  expect((await call('GET', '/topics/plain')).body).not.toHaveProperty('tiers');
});
