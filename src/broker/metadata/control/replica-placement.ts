/**
 * Kafka's striped replica placement: leaders rotate across racks and brokers, and followers are placed on subsequent
 * racks. Fenced brokers are chosen last, and never as leaders.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { replicationFactor } from '../../../common/config/cluster-size.ts';
import type { Random } from '../../../common/platform/random.ts';
import { count } from '../../../common/text/wording.ts';
import { type BrokerRegistration, hasOpenDirectory } from '../image/image.ts';

/** Chooses the replicas for new partitions. Throws INVALID_REPLICATION_FACTOR if there are too few brokers. */
export function placeReplicas(
  brokers: Iterable<BrokerRegistration>,
  numPartitions: number,
  replicationFactor: number,
  random: Random,
): number[][] {
  const usable = [...brokers].filter(isUsable);
  const unfenced = usable.filter((broker) => !broker.fenced);
  if (unfenced.length === 0) {
    throw refusal(
      'No running broker can take new replicas. Start a broker, or remove a directory from cordoned.log.dirs.',
    );
  }
  if (replicationFactor > usable.length) {
    throw refusal(
      `Replication factor ${replicationFactor} needs ${count(replicationFactor, 'broker')}, ` +
        `but only ${usable.length} can take new replicas. ` +
        'Lower the replication factor, or add brokers. Brokers that are shutting down or fully cordoned do not count.',
    );
  }
  const racks = new Racks(usable, unfenced.length, random);
  return Array.from({ length: numPartitions }, () => racks.place(replicationFactor));
}

/** The replication factor of a new topic when `default.replication.factor` is unset. */
export function replicasByDefault(brokers: Iterable<BrokerRegistration>): number {
  return replicationFactor([...brokers].filter(isUsable).length);
}

/**
 * Replicas may be placed on a stopped broker, but not on one in controlled shutdown, which could leave the partition
 * leaderless.
 */
function isUsable(broker: BrokerRegistration): boolean {
  const isStopping = broker.inControlledShutdown && !broker.fenced;
  return !isStopping && hasOpenDirectory(broker);
}

function refusal(message: string): KafkaError {
  return new KafkaError('INVALID_REPLICATION_FACTOR', message);
}

/**
 * Iterates over brokers in round-robin order. Each round starts one position further along the list than the previous
 * round.
 */
class Ring {
  readonly #ids: number[];
  #start: number;
  #taken = 0;
  #round = 0;

  constructor(ids: number[], random: Random) {
    this.#ids = ids.sort((a, b) => a - b);
    this.#start = pick(ids.length, random);
  }

  next(round: number): number | undefined {
    const { length } = this.#ids;
    if (length === 0) return undefined;
    if (this.#round !== round) {
      this.#round = round;
      this.#taken = 0;
      this.#start = (this.#start + 1) % length;
    }
    if (this.#taken >= length) return undefined;
    return this.#ids[(this.#start + this.#taken++) % length];
  }

  shuffle(random: Random): void {
    shuffle(this.#ids, random);
  }
}

interface Rack {
  readonly unfenced: Ring;
  readonly fenced: Ring;
}

/** The brokers, grouped by rack. Each call to `place` assigns one partition's replicas and advances the rotation. */
class Racks {
  readonly #racks: Rack[];
  readonly #unfencedBrokers: number;
  readonly #random: Random;
  #round = 0;
  #first: number;

  constructor(brokers: readonly BrokerRegistration[], unfencedBrokers: number, random: Random) {
    // Brokers without a rack sort first.
    const names = [...new Set(brokers.map(({ rack }) => rack))].sort((a, b) =>
      a === null ? -1 : b === null ? 1 : a < b ? -1 : 1,
    );
    const ids = (rack: string | null, fenced: boolean): number[] =>
      brokers.flatMap((broker) => (broker.rack === rack && broker.fenced === fenced ? [broker.id] : []));
    this.#racks = names.map((name) => ({
      unfenced: new Ring(ids(name, false), random),
      fenced: new Ring(ids(name, true), random),
    }));
    this.#unfencedBrokers = unfencedBrokers;
    this.#random = random;
    this.#first = pick(this.#racks.length, random);
  }

  place(replicationFactor: number): number[] {
    // After every broker has been chosen as a leader, shuffle the brokers so that the follower combinations vary.
    if (this.#round === this.#unfencedBrokers && this.#unfencedBrokers > 1) {
      shuffle(this.#racks, this.#random);
      for (const { unfenced, fenced } of this.#racks) {
        unfenced.shuffle(this.#random);
        fenced.shuffle(this.#random);
      }
      this.#round = 0;
    }

    const count = this.#racks.length;
    const round = this.#round++;
    const start = this.#first % count;
    this.#first = start + 1;

    let leaderRack = start;
    let leader = this.#racks[leaderRack]!.unfenced.next(round);
    while (leader === undefined) {
      leaderRack = (leaderRack + 1) % count;
      leader = this.#racks[leaderRack]!.unfenced.next(round);
    }

    const replicas = [leader];
    let skip = leaderRack;
    for (let at = start; replicas.length < replicationFactor; at = (at + 1) % count) {
      if (at === skip) {
        skip = -1;
        continue;
      }
      const rack = this.#racks[at]!;
      const next = rack.unfenced.next(round) ?? rack.fenced.next(round);
      if (next !== undefined) replicas.push(next);
    }

    return replicas;
  }
}

function pick(length: number, random: Random): number {
  return length === 0 ? 0 : Math.floor(random.float() * length);
}

function shuffle<T>(values: T[], random: Random): void {
  for (let i = values.length - 1; i > 0; i--) {
    const j = pick(i + 1, random);
    [values[i], values[j]] = [values[j]!, values[i]!];
  }
}
