/** Assertions that check replication in one direction, from a source cluster to a target cluster. */
import assert from 'node:assert/strict';
import { until } from '../../harness/wait.ts';
import type { MirroredCluster } from './cluster.ts';

const limitMs = 120_000;

/** @param from the source alias, which MirrorMaker uses to name the remote topic */
export function createReplication(from: string, source: MirroredCluster, target: MirroredCluster, topic: string) {
  const remote = `${from}.${topic}`;

  return {
    remote,

    /** Waits until the target has as many records as the source, and asserts that they are identical. */
    async isWhole() {
      const wanted = await source.count(topic);
      const arrived = async () => (await target.count(remote)) >= wanted;
      await until(`${wanted} records of ${from}`, arrived, limitMs);
      const sent = await source.fingerprints(topic);
      const received = await target.fingerprints(remote);
      assert.deepEqual([...received.keys()].sort(), [...sent.keys()].sort());
      for (const [partition, prints] of sent) {
        assert.deepEqual(received.get(partition), prints, `partition ${partition}`);
      }
    },

    /**
     * Like `isWhole`, but for use after a process was killed. A record may then be duplicated, but it must never appear
     * before the records that precede it on the source.
     */
    async hasLostNothing() {
      const sent = await source.fingerprints(topic);
      const received = await until(
        `all records of ${from}`,
        async () => {
          const found = await target.fingerprints(remote);
          const whole = [...sent].every(([partition, prints]) => new Set(found.get(partition)).size >= prints.length);
          return whole ? found : undefined;
        },
        limitMs,
      );
      for (const [partition, prints] of sent) {
        const place = new Map(prints.map((print, index) => [print, index]));
        let next = 0;
        for (const print of received.get(partition)!) {
          const at = place.get(print);
          assert.ok(at !== undefined && at <= next, `${from}, partition ${partition}: record ${at} before ${next}`);
          next = Math.max(next, at + 1);
        }
        assert.equal(next, prints.length);
      }
    },

    async configIs(name: string, value: string) {
      const changed = async () => (await target.topicConfigs(remote))[name] === value;
      await until(`${name} of ${remote} to be ${value}`, changed, limitMs);
    },

    async aclsAre(wanted: string[]) {
      await until(`the ACLs of ${remote}`, async () => (await target.acls(remote)).length >= wanted.length, limitMs);
      assert.deepEqual(await target.acls(remote), wanted);
    },

    /**
     * Waits until a group that has consumed the whole source topic is also at the log end on the target. Source and
     * target offsets are equal until a process is killed.
     */
    async groupIsAtTheEnd(groupId: string) {
      const ends = await source.ends(topic);
      let committed = new Map<number, number>();
      const there = async () => {
        committed = await target.committed(groupId, remote);
        return [...ends].every(([partition, end]) => committed.get(partition) === end);
      };
      await until(`${groupId} at the end`, there, limitMs).catch((error) => {
        throw new Error(`${error.message}; partition and offset: ${[...committed]}, the ends: ${[...ends]}`);
      });
    },

    /**
     * Takes a group whose position on the source was `offsets`, resumes it on the target, and asserts that it misses no
     * record. The group may reread some records, because offset translation rounds down to the nearest offset sync.
     */
    async groupGoesOn(groupId: string, offsets: Map<number, number>) {
      await until(`${groupId}`, async () => (await target.committed(groupId, remote)).size > 0, limitMs);
      const sent = await source.fingerprints(topic);
      const wanted = [...offsets].flatMap(([partition, offset]) => sent.get(partition)!.slice(offset));
      const all = [...sent.values()].flat();
      const read = await target.readAsGroup(groupId, remote, wanted);
      assert.ok(read.length < all.length, 'the group starts in the middle of the log');
      assert.ok(read.every((print) => all.includes(print)));
      console.log(`${groupId} read ${read.length} records for the ${wanted.length} that were left`);
    },
  };
}
