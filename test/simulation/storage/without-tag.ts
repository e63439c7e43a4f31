import { BatchView, batches, records } from '../../../protocol/records/batch.ts';
import { crc32c } from '../../../protocol/records/crc32c.ts';
import type { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';

/**
 * Makes the segments or snapshots in a directory look as if an earlier version or Apache Kafka had written them, by
 * giving one of Samsa's tagged fields an unknown tag. The field must have four bytes, and be the last of its record.
 */
export async function removeTag(
  disk: MemoryFileSystem,
  directory: string,
  suffix: '.log' | '.checkpoint',
  tag: number,
): Promise<void> {
  const tagAndSize = Buffer.from([0x80 | (tag & 0x7f), tag >> 7, 4]);
  for (const { name } of disk.startup.list(directory)) {
    if (!name.endsWith(suffix)) continue;
    const copies = Array.from(batches(disk.startup.readFile(`${directory}/${name}`)!), (batch) => {
      const bytes = Buffer.from(batch.bytes());
      for (const { value } of records(new BatchView(bytes))) {
        if (value?.subarray(-7, -4).equals(tagAndSize)) value[value.length - 6]!++;
      }
      bytes.writeUInt32BE(crc32c(bytes.subarray(21)), 17);
      return bytes;
    });
    await disk.replaceFile(`${directory}/${name}`, Buffer.concat(copies));
  }
}
