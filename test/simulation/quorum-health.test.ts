/** Tests what `/health` reports on nodes that have lost the metadata quorum. */
import { expect, test } from 'vitest';
import { NewNodes } from './new-nodes.ts';

const VOTERS = 'controller.quorum.voters=1@node1:9093,2@node2:9093,3@node3:9093';
const SOON_MS = 30_000;
const NO_QUORUM = [expect.stringMatching(/^this node cannot reach an active controller/)];

test.each(['leader', 'follower'])(
  'after the quorum is lost, a surviving quorum %s and a broker both report degraded health until it is restored',
  async (role) => {
    const nodes = new NewNodes(1);
    for (const id of [1, 2, 3]) nodes.boot(id, [VOTERS]);
    nodes.boot(4, [VOTERS, 'process.roles=broker', 'listeners=PLAINTEXT://node4:9092']);
    await nodes.form([1, 2, 3, 4]);
    const { controllerId } = nodes.brokers.get(4)!.credentials.image();
    const survivor = role === 'leader' ? controllerId : (controllerId % 3) + 1;
    const problems = () => [survivor, 4].map((id) => nodes.brokers.get(id)!.problems());
    /**
     * Check the health many times, because a follower alternates between following its dead leader and starting
     * elections.
     */
    const stays = async (expected: readonly unknown[]) => {
      for (let sample = 0; sample < 30; sample++) {
        expect(problems()).toEqual([expected, expected]);
        await nodes.run(200);
      }
    };
    await stays([]);
    for (const id of [1, 2, 3]) if (id !== survivor) nodes.machines[id - 1]!.losePower();
    await nodes.run(6000);
    await stays(NO_QUORUM);
    nodes.calm();
    await nodes.until('both are healthy', () => problems().flat().length === 0, SOON_MS);
  },
);
