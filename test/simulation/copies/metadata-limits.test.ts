/** What a restore or a mirror adds to a cluster's metadata and coordinators is limited, before any of it is written. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import * as aclRequests from '../../../src/admin/acls.ts';
import { Archive, type Backup } from '../../../src/admin/backup/archive.ts';
import { aclsToRestore, limitedAcls } from '../../../src/admin/backup/cluster-state.ts';
import type { RestoreOptions } from '../../../src/admin/backup/restore.ts';
import { stateAt } from '../../../src/admin/backup/restore-source.ts';
import * as aclCopies from '../../../src/admin/copy/acls.ts';
import { configsOfGroup } from '../../../src/admin/copy/group-configs.ts';
import * as offsetCopies from '../../../src/admin/copy/group-offsets.ts';
import { CopyBudget, CopyTotal } from '../../../src/admin/copy/metadata-limits.ts';
import * as topicCopies from '../../../src/admin/copy/topics.ts';
import { AclSync } from '../../../src/admin/mirror/acl-sync.ts';
import { Ledger } from '../../../src/admin/mirror/ledger.ts';
import { listMirrorTopics } from '../../../src/admin/mirror/mirror-topics.ts';
import { describeMirror } from '../../../src/admin/mirror/mirrors.ts';
import { deleteGroup } from '../../../src/client/groups/groups.ts';
import { prepareQueue } from '../../../src/client/share/queue-settings.ts';
import { ensureTopic } from '../../../src/client/topics.ts';
import { AUTHORIZER, type Site, Sites } from './sites.ts';

const { TOPIC, GROUP, TRANSACTIONAL_ID } = ResourceType;
const LONG = 'x'.repeat(4000);
const RESET = { 'share.auto.offset.reset': 'earliest' };

const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));

function acl(user: unknown, resourceName = '*', resourceType: number = TOPIC): Acl {
  const rule = { host: '*', operation: AclOperation.READ, permissionType: AclPermission.ALLOW };
  return { ...rule, principal: `User:${user}`, resourceType, resourceName, patternType: PatternType.LITERAL };
}

function offset(group: unknown, metadata = '', topic = 't0') {
  return { group: String(group), topic, partition: 0, offset: 0, metadata, isShareGroup: false };
}

async function start(settings: Record<string, string> = AUTHORIZER) {
  onTestFinished(() => void vi.restoreAllMocks());
  const world = new Sites(1);
  const [old, fresh] = [await world.open(settings), await world.open(settings)];
  await world.finish(ensureTopic(old.cluster, { name: 't0' }));
  const topicsOf = ({ cluster }: Site) => world.finish(topicCopies.userTopicNames(cluster));
  const problems = async () => (await world.finish(describeMirror(fresh.cluster, 'old'))).problems.join();
  return { world, old, fresh, topicsOf, problems };
}

type Edit = Partial<Backup> & { readonly topicCount?: number; readonly configs?: Record<string, string> };

/** Makes the archive return an edited backup of empty topics. */
async function startEdited({ topicCount = 1, configs = {}, ...changes }: Edit, settings?: Record<string, string>) {
  const started = await start(settings);
  const { world, old } = started;
  const backup = await world.finish(new Archive(world.bucket).readBackup((await world.backUp(old)).id!));
  const topic = backup.topics.find(({ name }) => name === 't0')!;
  const topics = times(topicCount, (at) => ({ ...topic, name: `t${at}`, configs }));
  vi.spyOn(Archive.prototype, 'readBackup').mockResolvedValue({ ...backup, topics, ...changes });
  return started;
}

const PADDED = { 'retention.ms': '1'.padStart(255, '0'), 'retention.bytes': '1'.padStart(255, '0') };
const ALL = { allAcls: true };
const quota = (user: unknown) => ({ owner: { user: String(user) }, values: { producer_byte_rate: 1 } });
const finished = (at: number) => ({ firstOffset: -at, lastOffset: -at, deliveryState: 2, deliveryCount: 1 });

it.each<[string, () => Edit, RegExp, Partial<RestoreOptions>?]>([
  ['long wildcard ACLs', () => ({ topicCount: 20, acls: times(260, (at) => acl(at + LONG)) }), /ACLs.* --all-acls/],
  ['many wildcard ACLs', () => ({ topicCount: 20, acls: times(5001, acl) }), /ACLs.* --all-acls/],
  [
    'wildcard ACLs for many groups',
    () => ({ offsets: times(100, offset), acls: times(50, (at) => acl(at + LONG, '*', GROUP)) }),
    /ACLs.* --all-acls/,
  ],
  [
    'wildcard DENY rules for selected topics',
    () => ({
      topicCount: 20,
      acls: times(260, (at) => ({ ...acl(at + LONG), permissionType: AclPermission.DENY })),
    }),
    /ACLs.* --topics/,
    { ...ALL, topics: ['t*'] },
  ],
  ['long ACLs that are not narrowed', () => ({ acls: times(4000, (at) => acl(at + LONG)) }), /ACLs.* --topics/, ALL],
  ['many quotas', () => ({ quotas: times(50_001, quota) }), /quotas.* without --all-acls/, ALL],
  ['long quotas', () => ({ quotas: times(1000, (at) => quota(at + LONG)) }), /quotas.* without --all-acls/, ALL],
  ['long topic configs', () => ({ topicCount: 19_000, configs: PADDED }), /topic configs.* --topics/],
  [
    'many group configs',
    () => ({ groupConfigs: times(50_001, (at) => ({ group: `${at}`, configs: RESET })) }),
    /group configs.* --skip-active-groups/,
  ],
  [
    'long group configs',
    () => ({ groupConfigs: times(18_000, (at) => ({ group: `${at}`.padEnd(255, 'g'), configs: RESET })) }),
    /group configs.* --skip-active-groups/,
  ],
  [
    'ACLs and offsets that fit only separately',
    () => ({ acls: times(90_000, (at) => acl(at, 't0')), offsets: times(210_000, offset) }),
    /offsets.* 315 MB .* --topics/,
  ],
  ['long offsets', () => ({ offsets: times(5000, (at) => offset(at, LONG)) }), /offsets.* --skip-active-groups/],
  [
    'many record states',
    () => {
      const states = times(10_000, (at) => finished(at + 1));
      return { offsets: times(70, (at) => ({ ...offset(at), isShareGroup: true, states })) };
    },
    /offsets.* --skip-active-groups/,
  ],
])('a restore and its dry run refuse a backup with %s', async (_, edit, error, options = {}) => {
  const { world, fresh, topicsOf } = await startEdited(edit());
  for (const dryRun of [true, false]) {
    const outcome = await world.restore(fresh, { ...options, dryRun }).then(() => 'restored', String);
    expect(outcome).toMatch(new RegExp(`too many .*${error.source}`));
  }
  expect([await topicsOf(fresh), await world.finish(aclCopies.readAcls(fresh.cluster))]).toEqual([[], []]);
});

it('--all-acls gets past wildcard ACLs that match too many topics', async () => {
  const { world, fresh } = await startEdited({ topicCount: 20, acls: times(260, (at) => acl(at + LONG)) });
  expect((await world.restore(fresh, { ...ALL, dryRun: true })).acls).toBe(260);
});

it('ACLs do not count if the cluster has no authorizer', async () => {
  const { world, fresh } = await startEdited({ topicCount: 20, acls: times(260, (at) => acl(at + LONG)) }, {});
  expect((await world.restore(fresh, { dryRun: true })).notCopied).toContainEqual(expect.stringMatching(/authorizer/));
});

it('--skip-active-groups leaves out the offsets and configs of the groups that do not fit', async () => {
  const offsets = [offset('mallory', 'x'.repeat(20_000_000)), offset('billing')];
  const groupConfigs = offsets.map(({ group }) => ({ group, configs: RESET }));
  const { world, fresh } = await startEdited({ offsets, groupConfigs });
  const { groups, notCopied } = await world.restore(fresh, { skipActiveGroups: true });
  expect(groups).toEqual(['billing']);
  expect(notCopied).toContainEqual(expect.stringMatching(/largest groups are not restored.*: mallory$/));
  expect(await world.finish(configsOfGroup(fresh.cluster, 'mallory'))).toEqual({});
  expect(await world.finish(configsOfGroup(fresh.cluster, 'billing'))).toEqual(RESET);
});

it('the ACLs that were added between two backups are limited while they are narrowed', async () => {
  const { world, old } = await start();
  const earlier = await world.finish(new Archive(world.bucket).readBackup((await world.backUp(old)).id!));
  const later = { ...earlier, offsets: times(100, offset), acls: times(50, (at) => acl(at + LONG, '*', GROUP)) };
  const source = { backupId: later.id, topics: [], warnings: [], earlier, later };
  expect(() => stateAt(source, [], () => {})).toThrow(/too many ACLs.* --backup/);
});

it('50,000 ordinary ACLs on 20,000 topics fit', () => {
  const topicOf = (at: number) => `payments.settlement.events.v1.${at % 20_000}`;
  const acls = times(50_000, (at) => acl(`CN=service-${at},OU=payments,O=Example Corporation,C=US`, topicOf(at)));
  const names = new Map(times(20_000, (at) => [topicOf(at), topicOf(at)]));
  const total = new CopyTotal();
  new CopyBudget(total, 'partitions', '').charge({ entries: 20_000, chars: 0 });
  new CopyBudget(total, 'topic configs', '').charge({ entries: 20_000, chars: 600_000 });
  new CopyBudget(total, 'group offsets', '').charge({ entries: 50_000, chars: 3_000_000 });
  const restored = aclsToRestore(acls, [], names, new Set(), true);
  expect(limitedAcls(restored, (each) => [each], new CopyBudget(total, 'ACLs', ''))).toHaveLength(50_000);
});

it('a kind that shrinks leaves no room for others, because its copies may have stayed', () => {
  const total = new CopyTotal();
  const admits = (kind: 'ACLs' | 'partitions', entries: number) => total.admits(kind, { entries, chars: 0 });
  expect([admits('ACLs', 100_000), admits('ACLs', 0), admits('partitions', 20_000)]).toEqual([true, true, false]);
  expect([admits('partitions', 16_000), admits('ACLs', 100_000)]).toEqual([true, true]);
});

it('the names of 20,000 topics can be checked for unfinished restores', { tags: 'long' }, async () => {
  const { world, fresh } = await start();
  expect(await world.finish(listMirrorTopics(fresh.cluster, times(20_000, String)))).toEqual([]);
});

it('tagged fields, which no limit counts, are not copied', async () => {
  const tagged = { unknownTaggedFields: [{ tag: 9, data: Buffer.from(LONG) }] };
  const { world, fresh } = await start();
  const create = vi.spyOn(aclRequests, 'createAcls');
  await world.finish(aclCopies.addAcls(fresh.cluster, [{ ...acl('a'), ...tagged }]));
  expect(create.mock.calls[0]![1][0]).not.toHaveProperty('unknownTaggedFields');
  const position = { ...offset('jobs'), states: [{ ...finished(1), ...tagged }] };
  expect(offsetCopies.clampedTo(5, position).states).toEqual([finished(1)]);
});

/** Each set has 15.6 million of the 16 million characters that a mirror may copy. */
const fullSetOn = (type: number) => times(650, (at) => acl(at + '\x01'.repeat(4000), 'a', type));

async function startAclSync() {
  const { world, old, fresh } = await start();
  const sync = new AclSync(old.cluster, fresh.cluster, 'all', new Ledger(fresh.cluster, 'old', new Map(), false));
  const { readAcls } = aclCopies;
  const spy = vi.spyOn(aclCopies, 'readAcls');
  const read = (acls: Acl[]) => {
    spy.mockImplementation(async (cluster) => (cluster === old.cluster ? acls : readAcls(cluster)));
    return world.finish(sync.read([]));
  };
  return { read, copy: (type: number) => world.finish(sync.copy(type, [], () => false)) };
}

it("a mirror's ACLs on all resource types share one limit, also across syncs", { tags: 'long' }, async () => {
  const { read, copy } = await startAclSync();
  await read([...fullSetOn(GROUP), ...fullSetOn(TOPIC)]);
  await copy(GROUP);
  await expect(copy(TOPIC)).rejects.toThrow(/too many ACLs.* --no-acls/);
  await read(fullSetOn(TRANSACTIONAL_ID));
  await copy(TRANSACTIONAL_ID);
  await read(fullSetOn(TOPIC));
  await expect(copy(TOPIC)).rejects.toThrow(/too many ACLs.* other resource types/);
});

it('a mirror creates no topic if their configs are too long', async () => {
  const { world, old, fresh, topicsOf, problems } = await start();
  await world.mirror(old, fresh);
  await world.run(6000);
  const configs = { 'retention.ms': '1'.padStart(30_000, '0') };
  const topics = times(340, (at) => ({ name: `new${at}`, topicId: '', partitions: 1, configs }));
  vi.spyOn(topicCopies, 'readTopics').mockResolvedValue(topics);
  await world.run(6000);
  expect((await problems()).slice(0, 300)).toMatch(/too many topic configs.* --topics/);
  expect(await topicsOf(fresh)).toEqual(['t0']);
});

it("a mirror counts the metadata of its source's offsets", async () => {
  const { world, old, fresh, problems } = await start();
  vi.spyOn(offsetCopies, 'readGroupOffsets').mockResolvedValueOnce([offset('a', 'x'.repeat(20_000_000))]);
  await world.mirror(old, fresh);
  await world.run(3000);
  expect(await problems()).toMatch(/too many group offsets.* fewer topics/);
});

it('a refused sync leaves room for later ones', async () => {
  const { world, old, fresh, problems } = await start();
  await world.mirror(old, fresh);
  await world.run(6000);
  const admits = vi.spyOn(CopyTotal.prototype, 'admits');
  const topics = [
    { name: 'new', topicId: '', partitions: 6000, configs: { 'retention.ms': '1'.padStart(10_000_001, '0') } },
  ];
  vi.spyOn(topicCopies, 'readTopics').mockResolvedValue(topics);
  await world.run(6000);
  expect(await problems()).toMatch(/too many topic configs/);
  expect(Object(admits.mock.contexts[0]).admits('ACLs', { entries: 70_000, chars: 0 })).toBe(true);
});

it('the configs of groups that the source no longer lists still count', async () => {
  const { world, old, fresh, problems } = await start();
  const addQueue = async (group: string) => {
    await world.finish(prepareQueue(old.cluster, group, { attempts: 3 }, () => {}));
    await world.finish(offsetCopies.writeGroupOffsets(old.cluster, [{ ...offset(group), isShareGroup: true }]));
    await world.run(8000);
    return world.finish(configsOfGroup(fresh.cluster, group));
  };
  await world.mirror(old, fresh);
  const perQueue = Object.keys(await addQueue('first')).length;
  await world.finish(deleteGroup(old.cluster, 'first'));
  // Lower the limit to the configs of one queue.
  vi.spyOn(CopyTotal.prototype, 'admits').mockImplementation(
    (kind, { entries }) => kind !== 'group configs' || entries <= perQueue,
  );
  expect(await addQueue('second')).toEqual({});
  expect(await problems()).toMatch(/too many group configs.* unused groups/);
});
