/**
 * Does to data directories what operators do, on Samsa and on Apache Kafka. `npm run test:compat -- drills`. Where two
 * outcomes are given, the second is Apache Kafka's. Needs root, for mounts and file owners.
 *
 * After each drill, the partition works and Samsa is healthy, or Samsa reports it and the command that it names gets
 * the partition back. Full disks run only on Samsa, because Apache Kafka exits. Switching brokers is in the
 * `data-directory` suite, and `samsa cluster recover` is in test/cli/recovery-runbook.test.ts.
 *
 *   --kinds KIND,…   `samsa`, `kafka` (both)
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, test } from 'vitest';
import { type Kind, kindOf } from '../../harness/broker-process.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { type FillOptions, type Outcome, Site, type SiteOptions } from './site.ts';

type Drill = (site: Site) => Promise<void>;
type Drills = Record<string, Drill>;

interface Group extends SiteOptions, FillOptions {
  readonly drills: Drills;
  readonly kinds?: Kind[];
}

/** A drill that runs a shell command while the broker is stopped. */
function stopped(command: string, onSamsa: Outcome = 'intact', onKafka = onSamsa): Drill {
  return async (site) => {
    await site.stopped(command);
    await site.expect(onSamsa, onKafka);
  };
}

/** A drill that runs other drills in turn. */
function inSequence(...drills: Drill[]): Drill {
  return async (site) => {
    for (const drill of drills) await drill(site);
  };
}

/** A drill that follows Samsa's advice to accept a loss. Apache Kafka has no such step. */
function accept(outcome: Outcome): Drill {
  return async (site) => {
    if (site.kind !== 'samsa') return;
    await site.follow('cluster accept-loss');
    await site.expect(outcome);
  };
}

function oldestDeleted(suffix: string): Drill {
  return async (site) => {
    await site.whileStopped((node) => site.forget(site.removeSegments(node, 0, 2, suffix)));
    await site.expect('intact');
    assert.equal(site.shell('find . -name "*.salvage*"').length, 0, 'records were copied');
  };
}

async function middleDeleted(site: Site) {
  await site.whileStopped((node) => site.forget(site.removeSegments(node, 1, 2)));
  await site.expect('corrupt', 'intact');
  await accept('intact')(site);
}

/** Writes until all brokers reject records. The last one needs acks=1, because it is then alone in the ISR. */
async function fillDisks(site: Site) {
  await site.eventually(async () => {
    while ((await site.write()) || (await site.write(1)));
    for (const health of await site.health()) assert.match(JSON.stringify(health), /nearly full/);
  });
}

function commitOffset(site: Site) {
  const topics = [{ name: site.topic, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
  return site.eventually(async () => {
    await site.request(site.node, 'FindCoordinator', 3, { key: 'billing', keyType: 0 });
    const response = await site.request(site.node, 'OffsetCommit', 8, { groupId: 'billing', memberId: '', topics });
    assert.equal(response.topics[0]!.partitions[0]!.errorCode, 0);
  });
}

const oneNode: Drills = {
  'the oldest segments are deleted': oldestDeleted('.*'),
  'the oldest .log files are deleted, but not their indexes': oldestDeleted('.log'),
  async 'the oldest segments are deleted under the running broker'(site) {
    site.forget(site.removeSegments(site.node, 0, 2));
    await site.expect('intact');
    await site.whileStopped(() => {});
    await site.expect('intact');
  },
  'a segment in the middle is deleted': middleDeleted,
  'a partition directory is removed': inSequence(stopped('rm -r "$LOG"', 'offline', 'empty'), accept('empty')),
  async 'the files of a partition are removed'(site) {
    await site.stopped('rm "$LOG"/*');
    await site.follow('cluster accept-loss');
    await site.expect('empty');
  },
  async 'a partition directory is removed under the running broker'(site) {
    // Wait until the last roll is complete. A roll that fails takes the whole log directory offline.
    // Apache Kafka 4.4 does the same, and exits if it has no other directory.
    const listsSealedSegments = () => /\[2000,[1-9]/.test(site.shell('cat "$LOG"/.samsa-manifest'));
    if (site.kind === 'samsa') await site.eventually(async () => assert.ok(listsSealedSegments()));
    site.shell('rm -r "$LOG"');
    await site.write();
    if (site.kind === 'samsa') await site.expect('offline');
    await site.whileStopped(() => {});
    await site.expect('offline', 'empty');
    await accept('empty')(site);
  },
  async 'the directory of __consumer_offsets is removed'(site) {
    await commitOffset(site);
    await site.stopped('rm -r __consumer_offsets-0');
    await site.follow('cluster accept-loss __consumer_offsets');
    await commitOffset(site);
    await site.expect('intact');
  },
  async 'a partition is moved and linked, and later deleted'(site) {
    await stopped('mv "$LOG" "$SPARE"; ln -s "$SPARE" "$LOG"; echo mine > "$SPARE/notes"')(site);
    await site.run(`config set topic ${site.topic} file.delete.delay.ms=0`);
    await site.run(`topic delete ${site.topic} --yes`);
    await site.eventually(async () => site.shell(`test -z "$(ls | grep ${site.topic})"; test -f "$SPARE/notes"`));
  },
  'the metadata log is moved and linked': stopped(
    'mv __cluster_metadata-0 "$SPARE"; ln -s "$SPARE" __cluster_metadata-0',
  ),
  'the indexes and snapshots are deleted': stopped('rm -f "$LOG"/*index "$LOG"/*.snapshot'),
  'the checkpoints are deleted': stopped('rm -f ./*-checkpoint "$LOG"/*-checkpoint'),
  'partition.metadata is deleted': stopped('rm "$LOG"/partition.metadata'),
  'the directory is copied without hidden files and times': stopped(
    'mv "$DATA" "$SPARE"; cp -r "$SPARE" "$DATA"; find "$DATA" -name ".*" -type f -delete',
  ),
  'stray files are left': stopped('touch notes.txt .DS_Store backup.tar.gz "$LOG"/notes.txt "$LOG"/.DS_Store'),
  'a segment is copied beside itself': stopped('for file in "$LOG"/*0000000.log; do cp "$file" "$file.bak"; done'),
  'there is a lost+found': inSequence(stopped('mkdir lost+found', 'intact', 'down'), stopped('rmdir lost+found')),
  'a partition is copied to .bak': inSequence(
    stopped('cp -a "$LOG" "$LOG.bak"', 'intact', 'down'),
    stopped('rm -r "$LOG.bak"'),
  ),
  async 'a partition is copied under a dated name'(site) {
    await stopped('cp -a "$LOG" "$LOG-20250131"')(site);
    if (site.kind === 'samsa') site.shell('ls "$LOG-20250131"/*.log');
  },
  async 'a partition is restored from a file-level backup'(site) {
    await site.stopped('cp -a "$LOG" "$SPARE"');
    const end = site.written.size;
    await site.expect('intact');
    site.forget([end]);
    await site.stopped('mv "$LOG" "$SPARE.newer"; mv "$SPARE" "$LOG"');
    await site.follow('cluster accept-loss');
    await site.expect('intact');
  },
  async 'the directory is restored from a copy'(site) {
    await site.stopped('cp -a "$DATA" "$SPARE"');
    const end = site.written.size;
    await site.expect('intact');
    site.forget([end]);
    await stopped('rm -r "$DATA"; mv "$SPARE" "$DATA"; rm -f "$DATA/.disk-session"')(site);
  },
  'meta.properties is removed, and restored': inSequence(
    stopped('mv meta.properties "$SPARE"', 'down'),
    stopped('mv "$SPARE" meta.properties'),
  ),
  async 'the directory is moved, and log.dirs is changed'(site) {
    await site.whileStopped((node) => {
      site.shell('mv "$DATA" "$DATA.moved"');
      node.data += '.moved';
      site.configure(node, `log.dirs=${node.data}`);
    });
    await site.expect('intact');
  },
  'the directory is moved and linked': stopped('mv "$DATA" "$SPARE"; ln -s "$SPARE" "$DATA"'),
  async 'the files belong to root after a start with sudo'(site) {
    const user = ['--reuid=65534', '--regid=65534', '--clear-groups'];
    // The user may read everything, because the checkout can be in root's home directory.
    site.node.prefix = ['setpriv', ...user, '--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search'];
    site.shell(`chmod 755 ${site.scratch('.')}`);
    // Earlier drills have left symbolic links.
    await stopped('chown -RL 65534 .; chown -R 0 "$LOG"', 'down')(site);
    if (site.kind === 'samsa') assert.match(site.node.log, /chown -R 65534/);
    await stopped('chown -R 65534 .')(site);
    site.node.prefix = [];
  },
  async 'a byte changes in an old segment'(site) {
    await site.whileStopped(() => {
      const path = join(site.log(), `${'0'.repeat(20)}.log`);
      const bytes = readFileSync(path);
      bytes[1000]! ^= 1;
      writeFileSync(path, bytes);
    });
    site.forget([0, 250]);
    await site.eventually(async () => assert.equal(await site.read(), 'corrupt'));
    if (site.kind !== 'samsa') return;
    await site.expect('corrupt');
    await accept('intact')(site);
  },
};

const crashLoop: Drills = {
  async 'the broker is killed twice, with no writes in between'(site) {
    for (const _ of [1, 2]) {
      await site.node.kill();
      await site.node.start();
    }
    // Samsa's first startup rewrites the unflushed records (docs/maintainers/storage.md), but the second must not.
    const writtenBytes = Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${site.node.pid}/io`, 'utf8'))![1]);
    assert.ok(writtenBytes < (site.written.size * 1000) / 2, `startup wrote ${writtenBytes} bytes`);
    await site.expect('intact');
  },
};

/** Puts the partition on the second disk, which is also how operators balance disks by hand. */
const toSecondDisk = stopped('test "$(dirname "$LOG")" = "$DATA-2" || mv "$LOG" "$DATA-2"');
const twoDisks: Drills = {
  'a partition is moved to the other disk by hand': inSequence(toSecondDisk, stopped('mv "$LOG" "$DATA"')),
  async 'log.dirs is reordered, and metadata.log.dir is set'(site) {
    await site.whileStopped((node) => site.configure(node, `log.dirs=${node.data}-2,${node.data}`));
    await site.expect('down');
    await site.whileStopped((node) => site.configure(node, `metadata.log.dir=${node.data}`));
    await site.expect('intact');
  },
  'a disk is not mounted, and is mounted again': inSequence(
    toSecondDisk,
    stopped('mv "$DATA-2" "$SPARE"; mkdir "$DATA-2"', 'offline', 'down'),
    stopped('rm -r "$DATA-2"; mv "$SPARE" "$DATA-2"'),
  ),
  async 'a disk is lost, and removed from log.dirs'(site) {
    await toSecondDisk(site);
    await site.whileStopped((node) => site.configure(node, `log.dirs=${node.data}`));
    await site.expect('offline', 'empty');
    await accept('empty')(site);
  },
};

const threeNodes: Drills = {
  'the oldest segments are deleted on all replicas at once': oldestDeleted('.*'),
  async 'the oldest segments are deleted on one replica after another'(site) {
    for (const node of site.nodes) {
      await site.whileStopped(() => site.forget(site.removeSegments(node, 0, 2)), [node]);
      await site.expect('intact');
    }
  },
  async 'the oldest segments are deleted on one replica'(site) {
    const node = site.nodes[1]!;
    const size = () => Number.parseInt(site.shell('cat "$LOG"/*.log* | wc -c', node), 10);
    const before = size();
    await site.whileStopped(() => site.removeSegments(node, 0, 2), [node]);
    await site.expect('intact');
    assert.ok(size() < 1.2 * before, `the log grew from ${before} to ${size()} bytes`);
  },
  'a segment in the middle is deleted on all replicas': middleDeleted,
  async 'a partition directory is removed on the leader'(site) {
    await site.stopped('rm -r "$LOG"', [site.node]);
    await site.expect('intact');
  },
  async 'one node is restored from an old copy'(site) {
    await site.stopped('cp -a "$DATA" "$SPARE"', [site.node]);
    await site.expect('intact');
    await site.stopped('rm -r "$DATA"; mv "$SPARE" "$DATA"; rm -f "$DATA/.disk-session"', [site.node]);
    await site.expect('intact');
  },
  async 'a disk is replaced'(site) {
    await site.node.stop();
    await site.cluster.replaceDisk(site.node);
    await site.run(`cluster replace ${site.node.id}`);
    await site.expect('intact');
  },
};

/** Only Samsa keeps running on a full disk, so these drills have no counterpart on Apache Kafka. */
const fullDisks: Drills = {
  async 'three disks are full, and retention is lowered'(site) {
    await fillDisks(site);
    await site.run(`config set topic ${site.topic} retention.ms=1000`);
    await site.eventually(async () => assert.ok((await site.health()).every(({ status }) => status === 'ok')), 4);
    await site.run(`config unset topic ${site.topic} retention.ms`);
    await site.expect('empty');
  },
  async 'three disks are full, the nodes restart, and the topic is deleted'(site) {
    await fillDisks(site);
    await site.whileStopped(() => {});
    await site.run(`topic delete ${site.topic} --yes`);
    await site.fill({});
    await site.expect('intact');
  },
};
const fullDisksWithSegments: Drills = {
  async 'three disks are full, and retention.bytes is set'(site) {
    await fillDisks(site);
    await site.run(`config set topic ${site.topic} retention.bytes=5000000`);
    site.forget([0, site.written.size - 4000]);
    await site.expect('intact');
  },
  async 'three disks are full, and the oldest segments are deleted on one node after another'(site) {
    await fillDisks(site);
    for (const node of site.nodes) await site.whileStopped(() => site.forget(site.removeSegments(node, 0, 20)), [node]);
    await site.expect('intact');
  },
};

const oneSegment = { 'segment.bytes': `${2 ** 30}` };
const groups: Group[] = [
  { drills: oneNode },
  { drills: crashLoop, settings: ['samsa.log.dir.reserve.bytes=0'], batchCount: 80, configs: oneSegment },
  { drills: twoDisks, disks: 2 },
  { drills: threeNodes, brokers: 3 },
  { drills: fullDisks, kinds: ['samsa'], brokers: 3, diskMb: 32, configs: oneSegment },
  { drills: fullDisksWithSegments, kinds: ['samsa'], brokers: 3, diskMb: 32 },
];

const options = suiteOptions({ kinds: { type: 'string', default: 'kafka,samsa' } });

describe.each(options.kinds.split(',').map(kindOf))('%s', (kind) => {
  let site: Site | undefined;
  /** The drills of a group share a cluster until one fails, or has filled its disks. */
  let reusableFor: Group | undefined;
  afterAll(() => site?.close());

  for (const group of groups.filter(({ kinds = [kind] }) => kinds.includes(kind))) {
    test.each(Object.entries(group.drills))('%s', async (_name, drill) => {
      const isReusable = reusableFor === group;
      reusableFor = undefined;
      if (site === undefined || !isReusable) {
        await site?.close();
        site = new Site(kind, group);
        await site.open();
      }
      await site.fill(group);
      await drill(site);
      if (group.diskMb === undefined) reusableFor = group;
    });
  }
});
