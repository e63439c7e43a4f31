/** Edits of a backup's metadata by someone who can write to the archive. The `hostile-input` suite also uses them. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Backup } from '../../../src/admin/backup/archive.ts';

/** Replaces the metadata of a directory's first backup. `edit` returns JSON text, or gzipped bytes. */
export function editBackup(directory: string, edit: (backup: Backup) => string | Buffer): void {
  const file = join(directory, 'backups', readdirSync(join(directory, 'backups')).sort()[0]!);
  const edited = edit(JSON.parse(gunzipSync(readFileSync(file)).toString()));
  writeFileSync(file, typeof edited === 'string' ? gzipSync(edited) : edited);
}

function withTopic(backup: Backup, change: (topic: Backup['topics'][number]) => object): string {
  const topics = backup.topics.map((topic) => (topic.role === 'data' ? { ...topic, ...change(topic) } : topic));
  return JSON.stringify({ ...backup, topics });
}

/** Each attack has the error with which a restore must fail. The backup has one topic, with one partition. */
export const ARCHIVES: Readonly<Record<string, { edit: (backup: Backup) => string | Buffer; error: RegExp }>> = {
  'metadata that expands to 4 GiB': {
    edit: () => Buffer.concat(Array(4096).fill(gzipSync(Buffer.alloc(1024 ** 2, ' ')))),
    error: /is corrupt: it cannot be decompressed/,
  },
  'an enormous offset': {
    edit: (backup) =>
      withTopic(backup, ({ partitions }) => ({ partitions: [{ ...partitions[0], endOffset: 2 ** 52 }] })),
    error: /refusing to copy offset 4503599627370496/,
  },
  'a path as a topic name': {
    edit: (backup) => withTopic(backup, () => ({ name: '../../x' })),
    error: /is corrupt: topics\[\d\].name is invalid/,
  },
  'a system topic as data': {
    edit: (backup) =>
      withTopic(backup, ({ partitions }) => ({
        name: '__scheduled_messages',
        partitions: [{ ...partitions[0], segments: [] }],
      })),
    error: /__scheduled_messages is a system topic/,
  },
};
