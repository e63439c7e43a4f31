/**
 * Compares the files of a partition's replicas batch by batch. They must be byte-identical below the high watermark.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { batches } from 'samsa-kafka/protocol';
import type { ClusterNode } from '../harness/cluster.ts';

interface Replica {
  readonly id: number;
  readonly found: { offset: number; bytes: Buffer }[];
}

/**
 * Compares the replicas of every replicated partition, and returns the batch count. The metadata log may still be
 * growing, so only its common prefix is compared. All other logs must be idle.
 * @param prefix selects partitions by name
 */
export function compareReplicas(nodes: ClusterNode[], prefix = '') {
  const replicas = new Map<string, ClusterNode[]>();
  for (const node of nodes) {
    for (const name of readdirSync(node.data).filter((each) => each.startsWith(prefix) && /-\d+$/.test(each))) {
      replicas.set(name, [...(replicas.get(name) ?? []), node]);
    }
  }
  let compared = 0;
  for (const [name, having] of replicas) {
    const [first, ...others] = having.map((node) => ({ id: node.id, found: batchesOf(join(node.data, name)) }));
    for (const other of others) compared += compare(name, first!, other);
  }
  return compared;
}

function compare(name: string, one: Replica, other: Replica) {
  const start = Math.max(one.found[0]?.offset ?? 0, other.found[0]?.offset ?? 0);
  const fromStart = ({ found }: Replica) => found.filter(({ offset }) => offset >= start);
  const left = fromStart(one);
  const right = fromStart(other);
  if (!name.startsWith('__cluster_metadata')) {
    assert.equal(left.length, right.length, `${name}: batches from ${start} on, on nodes ${one.id} and ${other.id}`);
  }
  const both = Math.min(left.length, right.length);
  for (let at = 0; at < both; at++) {
    const isSame = left[at]!.bytes.equals(right[at]!.bytes);
    assert.ok(isSame, `${name}: nodes ${one.id} and ${other.id} differ in the batch at ${left[at]!.offset}`);
  }
  return both;
}

/** Returns the record batches from all segments of a log, in order. */
function batchesOf(directory: string) {
  const segments = readdirSync(directory).filter((file) => file.endsWith('.log'));
  return segments.sort().flatMap((file) => {
    const bytes = readFileSync(join(directory, file));
    return Array.from(batches(bytes), ({ baseOffset, start, sizeInBytes }) => ({
      offset: baseOffset,
      bytes: bytes.subarray(start, start + sizeInBytes),
    }));
  });
}
