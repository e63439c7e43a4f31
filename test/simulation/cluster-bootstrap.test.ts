/**
 * Checks that new nodes bootstrap a cluster together despite late starts, crashes and the loss of a disk. Set `SEED=…`
 * to replay one seed.
 */
import { describe, expect, it } from 'vitest';
import { Violation } from '../broker/raft/simulation/safety.ts';
import { seeds } from '../support/long.ts';
import { NewNodes } from './new-nodes.ts';
import { forSeeds, overSeeds } from './seeds.ts';

const SEEDS = seeds(1, 40);
const LATEST_START_MS = 3000;
const TROUBLE_MS = 6000;

async function found(seed: number): Promise<NewNodes> {
  const nodes = new NewNodes(seed);
  const ids = Array.from({ length: nodes.pick([2, 3, 3, 4, 5])! }, (_, index) => index + 1);
  const servers = ids.map((id) => `node${id}:9093`).join();
  for (const id of ids) {
    nodes.time.after(nodes.between([0, LATEST_START_MS]), () => {
      nodes.boot(id, [`controller.quorum.bootstrap.servers=${servers}`]);
    });
  }
  nodes.always(() => {
    if (nodes.clusterIds.size > 1) throw new Violation('there were two clusters');
  });
  let isCalm = false;
  nodes.repeat([100, 1500], () => {
    if (!isCalm) nodes.trouble();
  });
  // A quorum of two voters cannot survive the loss of a disk.
  if (ids.length > 2) {
    nodes.time.after(nodes.between([0, TROUBLE_MS]), () => nodes.loseDisk(nodes.pick(nodes.machines)));
  }
  await nodes.run(TROUBLE_MS);
  isCalm = true;
  nodes.calm();
  await nodes.form(ids);
  return nodes;
}

describe('new nodes with the same bootstrap servers', () => {
  it('bootstrap exactly one cluster, whichever random seed is used', { ...forSeeds(SEEDS), tags: 'both' }, async () => {
    for (const { clusterIds } of await overSeeds(SEEDS, found)) expect(clusterIds.size).toBe(1);
  });
});
