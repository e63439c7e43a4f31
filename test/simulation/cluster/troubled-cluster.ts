/**
 * A cluster in which much goes wrong, several things at once, but nothing that Kafka does not promise to survive. Data that
 * was not flushed survives a power failure only on other replicas, so at any time each partition keeps an eligible leader
 * that has run since it got its records (KIP-966).
 */
import type { PartitionRegistration } from '../../../src/metadata/image/image.ts';
import type { SimulatedMachine } from '../../../src/platform/simulation/simulated-machine.ts';
import { BrokerCluster, imageOf, type Node } from '../broker-cluster.ts';

/** `min.insync.replicas` of these clusters. */
export const MIN_ISR = 2;

export class TroubledCluster extends BrokerCluster {
  /** Machines that lost power, until they are in sync again. */
  readonly #amnesic = new Set<SimulatedMachine>();
  /** Ends the faults of disks. */
  readonly #diskRepairs = new Map<SimulatedMachine, () => void>();
  /** Machines whose disk was full since they last served. */
  readonly #refusedWrites = new Set<SimulatedMachine>();
  /** Work during which no machine loses power. */
  #protected = 0;

  /** One more thing goes wrong, for a while. */
  override trouble(): void {
    const node = this.pick(this.nodes);
    if (node === undefined) return;
    const { machine } = node;
    const dice = this.random.float();
    if (dice < 0.3) this.crash(machine);
    else if (dice < 0.35) for (const each of this.machines) this.crash(each, false);
    else if (dice < 0.5) this.restart(node);
    else if (dice < 0.75) this.#troubleNetwork(machine);
    else if (dice < 0.9) this.#slowDown(machine);
    else this.#fillDisk(machine);
  }

  override crash(machine: SimulatedMachine, losesPower = this.chance(0.5)): void {
    if (!this.#mayCrash(machine, losesPower)) return;
    if (losesPower) this.#amnesic.add(machine);
    super.crash(machine, losesPower);
  }

  /**
   * Runs `work`, which removes replicas, unless a machine has lost power and is not in sync yet. Otherwise all remaining
   * replicas could have lost their data. A new controller, like Kafka's, considers every broker alive until its session ends.
   */
  async whilePowerLasts(work: () => Promise<void>): Promise<void> {
    if (this.#hasAmnesic()) return;
    this.#protected++;
    await work().finally(() => this.#protected--);
  }

  override restart(node: Node): void {
    if (this.#mayCrash(node.machine, false)) super.restart(node);
  }

  override calm(): void {
    for (const repair of this.#diskRepairs.values()) repair();
    super.calm();
  }

  /** With a full disk a broker ends, and whatever watches over it starts it again. */
  protected override nodeFailed(machine: SimulatedMachine, failure: unknown): void {
    if (!this.#refusedWrites.has(machine)) {
      super.nodeFailed(machine, failure);
      return;
    }
    this.time.nextTurn(() => {
      this.tell(`${machine.name} ends: ${failure}`);
      machine.kill();
      this.startLater(machine);
    });
  }

  protected override nodeServes({ machine }: Node): void {
    if (!this.#diskRepairs.has(machine)) this.#refusedWrites.delete(machine);
  }

  /**
   * Records of a killed process stay on its disk. They are in danger only if a replica that lost power could be taken for
   * the one that knows most.
   */
  #mayCrash(machine: SimulatedMachine, losesPower: boolean): boolean {
    const nodes = new Map(this.nodes.map((node) => [node.machine, node]));
    // While no node serves, the replicas that would be left are not known.
    if (losesPower && (this.#protected > 0 || nodes.size === 0)) return false;
    if (!losesPower && !this.#hasAmnesic()) return true;
    nodes.delete(machine);
    // A broker with a full disk ends, too, as soon as it writes.
    for (const each of this.#refusedWrites) nodes.delete(each);
    const left = new Set(Array.from(nodes.values(), ({ id }) => id));
    // A replica that is fenced stays eligible only if fewer than the minimum remain in sync, alive or not.
    return this.#partitions().every(
      ({ isr, elr }) =>
        [...isr, ...elr].some((id) => left.has(id)) && isr.filter((id) => !left.has(id)).length < MIN_ISR,
    );
  }

  /** Whether a machine that lost power is not in sync yet. */
  #hasAmnesic(): boolean {
    const partitions = this.#partitions();
    const nodes = new Map(this.nodes.map(({ machine, id }) => [machine, id]));
    for (const machine of this.#amnesic) {
      const id = nodes.get(machine);
      const isInSync = partitions.every(({ replicas, isr }) => !replicas.includes(id!) || isr.includes(id!));
      if (id !== undefined && isInSync) this.#amnesic.delete(machine);
    }
    return this.#amnesic.size > 0;
  }

  /** As the node sees them that knows most. */
  #partitions(): PartitionRegistration[] {
    const [newest] = this.nodes.map(imageOf).sort((a, b) => b.offset - a.offset);
    return [...(newest?.topicsByName.values() ?? [])].flatMap((topic) => [...topic.partitions.values()]);
  }

  #troubleNetwork(machine: SimulatedMachine): void {
    const other = this.pick(this.network.hostNames.filter((name) => name !== machine.name))!;
    const dice = this.random.float();
    if (dice < 0.2) {
      this.tell(`${machine.name} and ${other} lose their connections`);
      this.network.reset(machine.name, other);
      return;
    }
    if (dice < 0.5) {
      this.tell(`${machine.name} is silent`);
      this.network.isolate(machine.name);
    } else {
      const isOneWay = this.chance(0.5);
      this.tell(`${other} does not hear ${machine.name}${isOneWay ? '' : ', nor the other way round'}`);
      this.network.cut(machine.name, other, { isOneWay });
    }
    this.time.after(this.between(this.troubleMs), () => this.network.heal());
  }

  #slowDown(machine: SimulatedMachine): void {
    if (this.chance(0.5)) {
      this.tell(`${machine.name} has a slow disk`);
      machine.diskSlowness = this.between([10, 50]);
      this.#repairLater(machine, () => {
        machine.diskSlowness = 1;
      });
      return;
    }
    this.tell(`${machine.name} has slow links`);
    for (const other of this.network.hostNames) this.network.slowDown(machine.name, other, this.between([1, 100]));
    this.time.after(this.between(this.troubleMs), () => this.network.heal());
  }

  #fillDisk(machine: SimulatedMachine): void {
    if (!this.#mayCrash(machine, false)) return;
    this.tell(`the disk of ${machine.name} is full`);
    this.#refusedWrites.add(machine);
    this.#repairLater(machine, machine.disk.inject({ operation: 'write', code: 'ENOSPC' }));
  }

  #repairLater(machine: SimulatedMachine, repair: () => void): void {
    this.#diskRepairs.get(machine)?.();
    const once = (): void => {
      if (this.#diskRepairs.get(machine) !== once) return;
      this.tell(`the disk of ${machine.name} works again`);
      repair();
      this.#diskRepairs.delete(machine);
    };
    this.#diskRepairs.set(machine, once);
    this.time.after(this.between(this.troubleMs), once);
  }
}
