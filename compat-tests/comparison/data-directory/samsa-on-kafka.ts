/** Runs Samsa on a directory written by Apache Kafka. Clients must see the same data from both. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../scripts/common/project.mjs';
import { startBroker } from '../../harness/broker.ts';
import { run } from '../../harness/install.ts';
import { compare } from './compare.ts';
import { dump } from './programs.ts';

/**
 * Known differences between Apache Kafka's responses and Samsa's that do not depend on which broker wrote the
 * directory.
 */
export const kafkasOwn = [
  {
    path: /^topics\/compacted[^/]*\/partitions\/\d+\/(forTimestamp|searched\/\d+)$/,
    value: -1,
    mayBeAbsent: true,
    reason:
      'a segment that compaction emptied counts with the time of its file as its largest timestamp (LogSegment.largestTimestamp), so the search ends in it',
  },
];

/** What differs, in addition, once Samsa has taken over from Apache Kafka. The groups' positions are still compared. */
export const afterTakeover = [
  ...kafkasOwn,
  {
    path: /^topics\/(__consumer_offsets|__share_group_state)\/partitions\/\d+\/(?!earliest$)/,
    mayBeAbsent: true,
    reason: 'Samsa checks each position after an election that may have lost records, and stores it again (ADR 0345)',
  },
];

/** Disables retention and compaction while a directory is inspected. */
export const still = ['log.retention.ms=-1', 'log.cleaner.enable=false'];

/** Starts Samsa on the directories, dumps what clients see, and stops it. */
export async function dumpOfSamsa(logDirs: string[]) {
  const broker = await startBroker({ logDirs, settings: still });
  try {
    return await dump(broker.address);
  } finally {
    await broker.stop();
  }
}

/** Compares a directory from test/golden/data-directory with the dump recorded from Apache Kafka. */
export async function goldenDirectory(home: string, release: string) {
  const golden = join(root, 'test', 'golden', 'data-directory');
  run('tar', ['-xzf', join(golden, `${release}.tar.gz`), '-C', home]);
  const seen = await dumpOfSamsa([join(home, 'data')]);
  // Ignore extra fields, because the current dump program reports more fields than the version that recorded the
  // expected data.
  return compare(JSON.parse(readFileSync(join(golden, `${release}.json`), 'utf8')), seen, { wantedOnly: true });
}
