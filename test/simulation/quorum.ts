/** A controller quorum that runs the production code with simulated time, disks and network. */

import { Safety } from '../broker/raft/simulation/safety.ts';
import { QuorumNode, voter } from '../support/quorum-node.ts';
import { World } from './world.ts';

const PORT = 9093;
const IDS = [1, 2, 3];
const VOTERS = IDS.map((id) => voter(id, `node${id}`, PORT));
const TROUBLE_MS = 5000;
/** How long the quorum may take to commit a record after the faults stop. */
const CALM_MS = 5000;

export interface QuorumRun {
  readonly digest: number;
  readonly acknowledged: number;
  readonly leaders: number;
  readonly story: readonly string[];
}

/** Runs the quorum simulation with the given seed. Throws a `Violation` if an invariant is broken. */
export async function runQuorum(seed: number): Promise<QuorumRun> {
  const world = new World(seed);
  const safety = new Safety();
  /** The offset up to which committed records have been delivered to each node. */
  const ends = new Map<number, number>();
  const nodes = new Map<string, QuorumNode>();
  for (const id of IDS) {
    const name = `node${id}`;
    world.add(name, async (ports) => {
      nodes.delete(name);
      ends.set(id, 0);
      const node: QuorumNode = new QuorumNode({
        id,
        ports,
        directory: '/data',
        host: name,
        port: PORT,
        listener: {
          onCommitted: (batch) => {
            safety.committed(id, batch);
            ends.set(id, batch.lastOffset + 1);
          },
          onSnapshot: () => {},
          onLeader: () => {
            world.tell(`${name} leads epoch ${node.raft.epoch}`);
            safety.leads(id, node.raft.epoch);
          },
          onLeaderLost: () => {},
          onLeaderChange: () => {},
          onCaughtUp: () => {},
        },
        onFailure: (failure) => world.fail(failure),
      });
      await node.listen();
      await node.start(VOTERS);
      nodes.set(name, node);
    });
  }
  const leader = () => world.machines.find(({ name, isRunning }) => isRunning && nodes.get(name)?.isLeader === true);
  let records = 0;
  let acknowledged = 0;
  const write = (): void => {
    const machine = leader();
    if (machine === undefined) return;
    const record = `record ${records++}`;
    const { baseOffset, committed } = nodes.get(machine.name)!.raft.append([Buffer.from(record)]);
    committed
      .then(
        () => {
          acknowledged++;
          safety.acknowledged(baseOffset, record);
        },
        () => {},
      )
      .catch((violation) => world.fail(violation));
  };
  await world.until('a first leader', () => leader() !== undefined, CALM_MS);
  world.repeat([5, 100], write);
  let isCalm = false;
  world.repeat([100, 1000], () => {
    if (!isCalm) world.trouble(leader());
  });
  await world.run(TROUBLE_MS);
  isCalm = true;
  world.calm();
  const before = acknowledged;
  await world.until('a record is committed again', () => acknowledged > before, CALM_MS);
  const { committedEnd } = safety;
  await world.until(
    'every node has what is committed',
    () => IDS.every((id) => ends.get(id)! >= committedEnd),
    CALM_MS,
  );
  return { digest: world.digest, acknowledged, leaders: safety.leaders, story: world.story };
}
