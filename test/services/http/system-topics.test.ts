/** Checks that all of Samsa's own interfaces protect the same set of system topics. */
import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';
// Preload the HTTP server, so that loading it does not count against a test's timeout.
import '../../../src/services/http/server/http-server.ts';
import { cli } from '../../cli/commands/support.ts';

const COMPACTED = { configs: { 'cleanup.policy': 'compact' } };

async function started(configs = {}) {
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0', ...configs } });
  onTestFinished(() => broker.close());
  const call = async (method: string, path: string, body?: object) => {
    const json =
      body === undefined ? {} : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const response = await fetch(broker.httpUrl + path, { method, ...json });
    return { status: response.status, text: await response.text() };
  };
  const samsa = (line: string) => cli(Number(broker.bootstrapServers.split(':')[1]), line.split(' '));
  return { broker, call, samsa };
}

test.each([
  '_schemas',
  'our.schemas',
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '__remote_log_metadata',
])(
  'the system topic %s is hidden, and attempts to delete it, empty it, add partitions or change its cleanup policy are rejected',
  async (topic) => {
    const { broker, call, samsa } = await started({ 'schema.registry.topic': 'our.schemas' });
    await broker.createTopic(topic, COMPACTED);
    await broker.createTopic('_mine');
    const { topicId } = await broker.getTopicMetadata(topic);
    const v3 = `/v3/clusters/${JSON.parse((await call('GET', '/v3/clusters')).text).data[0].cluster_id}/topics/${topic}`;
    const configs = { 'cleanup.policy': 'compact,delete' };
    const requests: Parameters<typeof call>[] = [
      ['DELETE', `/topics/${topic}`],
      ['DELETE', `/topics/${topic}/messages`],
      ['PATCH', `/topics/${topic}`, { partitions: 60 }],
      ['PATCH', `/topics/${topic}/configs`, { configs }],
      ['PATCH', '/topics', { topics: [topic], partitions: 60 }],
      ['PATCH', '/topics', { topics: [topic], configs }],
      ['DELETE', v3],
      ['PATCH', v3, { partitions_count: 60 }],
      ['PUT', `${v3}/configs/cleanup.policy`, { value: 'compact,delete' }],
      ['DELETE', `${v3}/configs/cleanup.policy`],
    ];
    // The controller itself rejects adding partitions to the tiered storage index topic.
    const refusal = expect.stringMatching(`${topic} is a system topic|Cannot add partitions to __remote_log_metadata`);
    for (const request of requests) {
      expect(await call(...request), request.join()).toEqual({ status: 400, text: refusal });
    }
    for (const line of [
      `topic delete _mine ${topic}`,
      `topic alter ${topic} -p 60`,
      `topic alter ${topic} -c cleanup.policy=compact,delete`,
      `config set topic ${topic} cleanup.policy=compact --subtract`,
      `config unset topic ${topic} cleanup.policy`,
    ]) {
      expect(await samsa(line), line).toMatchObject({ code: 1, stderr: refusal });
    }
    await expect(broker.deleteTopic(topic)).rejects.toMatchObject({ error: 'INVALID_REQUEST', message: refusal });
    expect(await broker.getTopicMetadata(topic)).toMatchObject({ topicId, partitions: [{}] });

    expect(await broker.topics()).toEqual(['_mine']);
    expect(JSON.parse((await samsa('topic list --json')).stdout)).toMatchObject([{ topic: '_mine' }]);
    expect((await samsa('topic list --internal')).stdout).toContain(topic);
    const { topics } = JSON.parse((await call('GET', '/topics')).text);
    expect(topics).toContainEqual(expect.objectContaining({ name: topic, internal: true }));
    expect(topics).toContainEqual(expect.objectContaining({ name: '_mine', internal: false }));
  },
);

test('a system topic can be repaired and reconfigured, and can be deleted with --force', async () => {
  const { broker, call, samsa } = await started();
  await broker.createTopic('_schemas');
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': 60_000 };
  expect(await call('PATCH', '/topics/_schemas/configs', { configs })).toMatchObject({ status: 200 });
  expect(await samsa('topic delete _schemas --force --yes')).toMatchObject({ code: 0, stdout: '_schemas deleted\n' });
});

test('a retention limit cannot be set on a system topic that is not compacted', async () => {
  const { broker, samsa } = await started();
  await broker.createTopic('__remote_log_metadata');
  expect(await samsa('config set topic __remote_log_metadata retention.ms=1000')).toMatchObject({ code: 1 });
  expect(await samsa('config set topic __remote_log_metadata retention.ms=-1')).toMatchObject({ code: 0 });
});
