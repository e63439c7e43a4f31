import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { groupHash, topicHash } from '../../../../src/broker/coordinator/group/metadata-hash.ts';

/** Written by `golden/generators/MetadataHashes.java`. */
const golden: {
  readonly topics: readonly {
    readonly name: string;
    readonly id: string;
    /** For each partition, the racks of its replicas. */
    readonly racks: readonly (readonly string[])[];
    readonly hash: string;
  }[];
  readonly groups: readonly { readonly topics: readonly string[]; readonly hash: string }[];
} = JSON.parse(readFileSync(new URL('../../../golden/metadata-hashes.json', import.meta.url), 'utf8'));

test('hashes topics as Apache Kafka does', () => {
  const all = [...new Set(golden.topics.flatMap(({ racks }) => racks).flat())];
  const brokers = new Map([...all.entries(), [all.length, null] as const].map(([id, rack]) => [id, { rack }]));
  for (const { name, id, racks, hash } of golden.topics) {
    const partitions = new Map(
      // A broker without a rack, and one that is gone, change nothing.
      racks.map((replicas, at) => [at, { replicas: [...replicas.map((rack) => all.indexOf(rack)), all.length, 99] }]),
    );
    expect(topicHash({ name, id, partitions }, brokers)).toBe(BigInt(hash));
  }
});

test('hashes groups as Apache Kafka does', () => {
  const hashes = new Map(golden.topics.map(({ name, hash }) => [name, BigInt(hash)]));
  for (const { topics, hash } of golden.groups) {
    expect(groupHash(new Map(topics.map((name) => [name, hashes.get(name)!])))).toBe(BigInt(hash));
  }
});
