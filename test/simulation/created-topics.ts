/** A three-node cluster whose clients create topics while nodes crash and links fail. */
import { isDeepStrictEqual } from 'node:util';
import { ErrorCode } from '../../protocol/errors.ts';
import { Violation } from '../broker/raft/simulation/safety.ts';
import { BrokerCluster, durabilityOf, imageOf } from './broker-cluster.ts';

const IDS = [1, 2, 3];
const TROUBLE_MS = 40_000;
/** How long the cluster may take to recover after the faults stop: a broker session timeout plus elections. */
const CALM_MS = 30_000;

export interface CreatedTopicsRun {
  readonly digest: number;
  readonly created: number;
  readonly story: readonly string[];
}

/** Runs the topic creation simulation with the given seed. Throws a `Violation` if an invariant is broken. */
export async function runCreatedTopics(seed: number): Promise<CreatedTopicsRun> {
  const world = new BrokerCluster(seed, [1, 20_000]);
  await world.boot(IDS, IDS, durabilityOf(seed));

  let isCalm = false;
  /** The IDs of the topics created so far, keyed by topic name. */
  const created = new Map<string, string>();
  const createTopic = async (name: string): Promise<void> => {
    const node = world.pick(world.nodes);
    const response = node === undefined ? undefined : await world.createTopic(node, name, 1).catch(() => undefined);
    if (node === undefined || response?.errorCode !== ErrorCode.NONE) return;
    created.set(name, response.topicId);
    // The node may have been killed or restarted in the meantime.
    const asked = world.nodes.find(({ id }) => id === node.id);
    if (asked !== undefined && imageOf(asked).topicsByName.get(name)?.id !== response.topicId) {
      throw new Violation(`node ${node.id} said that ${name} is there, and does not know it`);
    }
    // Occasionally crash the controller, to detect whether it responded before the topic was committed.
    const machine = world.controller?.machine;
    if (!isCalm && machine !== undefined && world.chance(0.2)) world.time.nextIteration(() => world.crash(machine));
  };
  let names = 0;
  world.repeat([50, 1000], () => void createTopic(`topic-${names++}`).catch((failure) => world.fail(failure)));
  world.repeat([1000, 8000], () => {
    if (!isCalm) world.trouble(world.controller?.machine);
  });
  await world.run(TROUBLE_MS);
  isCalm = true;
  world.calm();
  await world.until('all brokers are unfenced again', () => world.allKnow(IDS), CALM_MS);

  const { id: lost, machine } = world.controller!;
  world.tell(`${machine.name} is switched off`);
  machine.losePower();
  const others = IDS.filter((id) => id !== lost);
  await world
    .until('the others go on without their controller', () => world.allKnow(others), CALM_MS)
    .catch((failure) => {
      const isUnfenced = world.nodes.every((node) => imageOf(node).brokers.get(lost)?.fenced === false);
      const hasNewController = world.controller !== undefined;
      throw hasNewController && isUnfenced
        ? new Violation(`broker ${lost} is switched off, and is never fenced`)
        : failure;
    });
  const images = () => world.nodes.map(imageOf);
  await world.until('they know the same', () => new Set(images().map(({ offset }) => offset)).size === 1, CALM_MS);
  const [one, other] = images().map(({ controllerId, configs, ...image }) => image);
  if (!isDeepStrictEqual(one, other)) throw new Violation(`two images of offset ${one!.offset} differ`);
  for (const [name, id] of created) {
    if (one!.topicsByName.get(name)?.id !== id) throw new Violation(`${name} was created, and is gone`);
  }
  return { digest: world.digest, created: created.size, story: world.story };
}
