import { describe, expect, it } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { DELETE_TOPICS } from '../../../protocol/schema/20-delete-topics.ts';
import { deleteAcls } from '../../../src/admin/acls.ts';
import { addAcls, readAcls } from '../../../src/admin/copy/acls.ts';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { type MirrorDefinition, setMirrorFields, sourceConfig } from '../../../src/admin/mirror/definition.ts';
import { describeMirror, promoteMirror, startMirror, stopMirror } from '../../../src/admin/mirror/mirrors.ts';
import { addPartitions } from '../../../src/admin/partitions.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs, describeConfigs } from '../../../src/client/resources/configs.ts';
import { ensureTopic } from '../../../src/client/resources/topics.ts';
import { addSchemas, readSchemas } from '../../support/schemas.ts';
import { catchBug } from '../planted-bug.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { contentOf, plantedMirrorBugs, runMirror, TwoClusters } from './run-mirror.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

async function start(bytesPerSecond: number | null = null) {
  const { world, source, destination, definition } = await TwoClusters.start(1, 1);
  const create = () => world.finish(world.createTopic(world.nodes[0]!, 'orders', 1, {}, 1));
  const produce = async (...values: string[]) => {
    for (const value of values) await world.finish(new Producer(source).send('orders', [{ partition: 0, value }]));
  };
  const resume = () => world.finish(startMirror(destination, 'old', { ...definition, bytesPerSecond }, { source }));
  await create();
  await produce('a', 'b');
  await resume();
  await world.run(3000);
  const status = () => world.finish(describeMirror(destination, 'old'));
  const log = () => world.logs('destination', ORDERS)[0]!;
  return { world, source, destination, definition, create, produce, resume, status, log };
}

describe('a mirror', () => {
  it('has the same records as its source after faults in both clusters', forSeeds(1), () => overSeeds(1, runMirror));

  it.each(Object.entries(plantedMirrorBugs))(
    'with a deliberately injected bug fails the simulation: %s',
    async (_, bug) => void (await catchBug(bug, 1)),
  );

  it('picks up new partitions and config changes from its source, reports its lag, and hides its credentials', async () => {
    const { world, source, destination, definition, status, log } = await start();
    await world.finish(addPartitions(source, 'orders', 2));
    const change = { name: 'retention.ms', value: '123456789', configOperation: AlterConfigOp.SET };
    await world.finish(alterConfigs(source, { type: ConfigResourceType.TOPIC, name: 'orders' }, [change]));
    await world.run(8000);
    expect(await status()).toMatchObject({ lag: 0, topics: [{ topic: 'orders', partitions: 2, lag: 0 }] });
    expect([log().logEndOffset, log().config.retentionMs]).toEqual([2, 123456789]);
    const { findings } = await world.finish(clusterHealth(destination, 5000));
    expect(findings).toContainEqual({
      status: 'ok',
      text: 'mirror old is copying 1 topic from node1:9092; the lag is 0 records',
    });
    expect(await world.metric('samsa_mirror_fetched_bytes_total')).toBeGreaterThan(0);
    for (const name of ['', '4']) {
      const configs = JSON.stringify(
        await world.finish(describeConfigs(destination, { type: ConfigResourceType.BROKER, name })),
      );
      expect(configs).toContain('samsa.mirror.old.definition');
      expect(configs).not.toContain('top secret');
    }
    const properties = {
      'security.protocol': 'SASL_SSL',
      'sasl.mechanism': 'OAUTHBEARER',
      'sasl.oauthbearer.token.endpoint.url': 'file:///etc/passwd',
    };
    expect(() => sourceConfig({ ...definition, properties })).toThrow('cannot read files');
  });

  it("retains records for as long as its source does, regardless of this cluster's defaults", async () => {
    const { world, destination, log } = await start();
    const changes = Object.entries({
      'log.retention.ms': '1000',
      'log.retention.bytes': '1',
      'message.max.bytes': '99',
    });
    const defaults = { type: ConfigResourceType.BROKER, name: '' };
    const set = (name: string, value: string) =>
      world.finish(alterConfigs(destination, defaults, [{ name, value, configOperation: AlterConfigOp.SET }]));
    for (const [name, value] of changes) await set(name, value);
    await world.run(1000);
    await world.finish(log().deleteOldSegments());
    expect([log().logStartOffset, log().logEndOffset]).toEqual([0, 2]);
    await set('log.cleanup.policy', 'compact');
    await world.run(1000);
    expect([[...log().config.cleanupPolicy], log().config.maxMessageBytes]).toEqual([['delete'], 1048588]);
  });

  it('keeps a topic that was deleted from the source cluster, and allows that topic to be promoted without the force option', async () => {
    const { world, source, destination, status, log } = await start();
    const link = await world.finish(source.any());
    await world.finish(link.send(DELETE_TOPICS, { timeoutMs: 1000, topics: [{ name: 'orders' }] }));
    await world.run(10_000);
    // The status says that the topic is missing rather than deleted, because the source broker may simply have stale
    // metadata.
    expect(await status()).toMatchObject({ lag: null, problems: [expect.stringContaining('orders is missing')] });
    expect(await world.metric('samsa_mirror_stalled')).toBe(1);
    await world.run(30_000);
    expect(await world.metric('samsa_mirror_stalled')).toBe(0);
    expect(await status()).toMatchObject({
      lag: 0,
      problems: [],
      notes: ['the source has deleted 1 topic that this cluster still has: orders'],
      topics: [{ problem: null }],
    });
    expect((await world.finish(promoteMirror(destination, 'old'))).topics).toEqual(['orders']);
    expect([log().logEndOffset, log().config.mirror]).toEqual([2, null]);
  });

  it('warns about pending delayed messages until the source has delivered them', async () => {
    const { world, source, destination, resume, status, log } = await start();
    await world.finish(stopMirror(destination, 'old'));
    await world.finish(new Producer(source).send('orders', [{ partition: 0, value: 'c', delayMs: 15_000 }]));
    const warnings = [expect.stringContaining('the source has 1 delayed message waiting')];
    expect(await resume()).toMatchObject({ warnings });
    await world.run(3000);
    expect((await status()).notes).toEqual(warnings);
    await world.run(20_000);
    expect([(await status()).notes, log().logEndOffset]).toEqual([[], 3]);
  });

  it('respects its fetch rate limit', async () => {
    const { world, produce, log } = await start(10_000);
    await produce(...Array(10).fill('x'.repeat(10_000)));
    await world.run(4000);
    expect(log().logEndOffset).toBeLessThan(9);
    expect(await world.metric('samsa_mirror_lag')).toBeGreaterThan(0);
    await world.run(10_000);
    expect([log().logEndOffset, await world.metric('samsa_mirror_lag')]).toEqual([12, 0]);
    expect(await world.metric('samsa_mirror_metadata_age_seconds')).toBeLessThan(6);
  });

  it('fails if records that it has already copied are replaced in the source, and can then be promoted only with the force option', async () => {
    const { world, destination, produce, resume, status, log } = await start();
    await world.finish(stopMirror(destination, 'old'));
    await world.finish(world.logs('source', ORDERS)[0]!.truncateTo(1));
    await produce('other', 'c');
    await resume();
    await world.run(5000);
    expect((await status()).topics[0]).toMatchObject({
      state: 'failed',
      problem: expect.stringMatching('has truncated orders-0'),
    });
    expect(await world.metric('samsa_mirror_failed_topics')).toBe(1);
    expect((await world.finish(clusterHealth(destination, 5000))).findings).toContainEqual(
      expect.objectContaining({ status: 'problem', text: expect.stringMatching('mirror old has stopped copying') }),
    );
    await expect(world.finish(promoteMirror(destination, 'old'))).rejects.toThrow('use --force');
    world.machines[0]!.kill();
    expect((await world.finish(promoteMirror(destination, 'old', { force: true }))).topics).toEqual(['orders']);
    expect([log().logEndOffset, log().config.mirror]).toEqual([2, null]);
  });

  it('fails if the source has recreated a topic', async () => {
    const { world, source, create, produce, status, log } = await start();
    const link = await world.finish(source.any());
    await world.finish(link.send(DELETE_TOPICS, { timeoutMs: 1000, topics: [{ name: 'orders' }] }));
    await create();
    await produce('x', 'y', 'z');
    await world.run(40_000);
    expect((await status()).topics[0]).toMatchObject({
      state: 'failed',
      problem: expect.stringMatching('has recreated topic orders'),
    });
    expect(log().logEndOffset).toBe(2);
  });
});

it("a mirror copies schemas with their IDs, and applies the source's ACL grants and revocations", async () => {
  const { world, source, destination, definition } = await TwoClusters.start(1, 1, AUTHORIZER);
  const rule = { principal: 'User:alice', host: '*', operation: AclOperation.ALL, permissionType: AclPermission.ALLOW };
  const patternType = PatternType.LITERAL;
  const onTopic = { ...rule, patternType, resourceType: ResourceType.TOPIC, resourceName: 'orders' };
  const onCluster = { ...rule, patternType, resourceType: ResourceType.CLUSTER, resourceName: 'kafka-cluster' };
  const schema = {
    key: '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}',
    value: '{"subject":"orders-value","version":1,"id":41,"schema":"\\"string\\""}',
  };
  await world.finish(ensureTopic(source, { name: 'orders' }));
  await world.finish(addAcls(source, [onTopic, onCluster]));
  await world.finish(addSchemas(source, [schema]));
  await world.finish(startMirror(destination, 'old', definition));
  await world.run(3000);
  expect(await world.finish(readAcls(destination))).toEqual([onTopic]);
  expect(await world.finish(readSchemas(destination))).toEqual([schema]);
  const anyAcl = { resourceNameFilter: null, principalFilter: null, hostFilter: null, patternTypeFilter: patternType };
  const { operation, permissionType } = rule;
  await world.finish(
    deleteAcls(source, [{ ...anyAcl, resourceTypeFilter: ResourceType.TOPIC, operation, permissionType }]),
  );
  await world.run(6000);
  expect(await world.finish(readAcls(destination))).toEqual([]);
});

it.each<[MirrorDefinition['acls'], string[]]>([
  ['mirrored', ['group readers', 'topic orders', 'topic orders-eu']],
  ['all', ['group *', 'topic *', 'topic orders-local', 'topic orders…', 'transactional ID shop']],
])('a mirror that copies %s ACLs creates %j', async (acls, expected) => {
  const { world, source, destination, definition } = await TwoClusters.start(1, 1, AUTHORIZER);
  const { TOPIC, GROUP, TRANSACTIONAL_ID } = ResourceType;
  const allow = (resourceType: number, resourceName: string, patternType: number = PatternType.LITERAL): Acl => ({
    principal: 'User:alice',
    host: '*',
    operation: AclOperation.ALL,
    permissionType: AclPermission.ALLOW,
    resourceType,
    resourceName,
    patternType,
  });
  for (const name of ['orders', 'orders-local']) await world.finish(ensureTopic(source, { name }));
  await world.finish(ensureTopic(destination, { name: 'orders-local' }));
  for (const group of ['readers', 'local', '*']) {
    await world.finish(commitOffsets(source, group, [{ ...ORDERS, offset: 0 }]));
  }
  await world.finish(commitOffsets(destination, 'local', [{ topic: 'orders-local', partition: 0, offset: 0 }]));
  const onTopics = [allow(TOPIC, '*'), allow(TOPIC, 'orders', PatternType.PREFIXED), allow(TOPIC, 'orders-local')];
  await world.finish(addAcls(source, [...onTopics, allow(GROUP, '*'), allow(TRANSACTIONAL_ID, 'shop')]));
  await world.finish(startMirror(destination, 'old', { ...definition, acls }));
  await world.run(3000);
  await world.finish(ensureTopic(source, { name: 'orders-eu' }));
  await world.run(10_000);
  const types: Record<number, string> = { [TOPIC]: 'topic', [GROUP]: 'group', [TRANSACTIONAL_ID]: 'transactional ID' };
  const copies = (await world.finish(readAcls(destination)))!.map(
    (acl) => `${types[acl.resourceType]} ${acl.resourceName}${acl.patternType === PatternType.PREFIXED ? '…' : ''}`,
  );
  expect(copies.sort()).toEqual(expected);
  const { notes } = await world.finish(describeMirror(destination, 'old'));
  expect(notes).toEqual(acls === 'all' ? [] : [expect.stringContaining('--all-acls')]);
});

it.each<Record<string, string>>([
  { 'sasl.mechanism': 'OAUTHBEARER', 'sasl.oauthbearer.token.endpoint.url': 'http://127.0.0.1:1/' },
  { 'sasl.mechanism': 'AWS_MSK_IAM', 'bootstrap.servers': 'b-1.shop.kafka.eu-west-1.amazonaws.com' },
])('a broker without an authorizer refuses a mirror with %j', async (sasl) => {
  const { world, destination, definition: plain } = await TwoClusters.start(1, 1);
  const definition = { ...plain, properties: { ...plain.properties, 'security.protocol': 'SASL_SSL', ...sasl } };
  await expect(world.finish(startMirror(destination, 'old', definition))).rejects.toThrow('without an authorizer');
  // A client can bypass the client-side validation by writing the mirror definition directly, so the brokers must
  // validate it too.
  await world.finish(setMirrorFields(destination, 'old', { definition: JSON.stringify(definition) }));
  await world.run(1000);
  const { problems } = await world.finish(describeMirror(destination, 'old'));
  expect(problems).toEqual([expect.stringContaining('broker 4 cannot run the mirror: without an authorizer')]);
  expect((await world.finish(promoteMirror(destination, 'old', { force: true }))).topics).toEqual([]);
});

it('a mirror preserves the offset gaps of a compacted topic', async () => {
  const { world, source, destination, definition } = await TwoClusters.start(1, 1, { 'log.cleaner.backoff.ms': '500' });
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' };
  await world.finish(world.createTopic(world.nodes[0]!, 'orders', 1, configs, 1));
  for (const keys of ['aab', 'aba', 'c']) {
    const messages = Array.from(keys, (key) => ({ partition: 0, key, value: key }));
    await world.finish(new Producer(source).send('orders', messages));
    await world.run(2000);
  }
  await world.finish(startMirror(destination, 'old', definition));
  await world.run(3000);
  const lines = await world.finish(contentOf(world.logs('destination', ORDERS)[0]!));
  expect(lines.map((line) => line.replace(/ \d+/, ''))).toEqual(['4 b', '5 a', '6 c']);
});
