/**
 * A cluster that suffers many faults, often concurrently. Faults are injected regardless of partition state; the
 * checker decides whether a loss was unavoidable (ADR 0067).
 */

import type { Partition } from '../../../src/broker/replication/partition.ts';
import type { SimulatedMachine, StalledOperations } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { BrokerCluster, type Node } from '../broker-cluster.ts';
import { DurabilityWatch } from './durability-watch.ts';
import { LossWatch } from './loss-watch.ts';
import { ReplicaWatch } from './replica-watch.ts';

/** The `min.insync.replicas` of the simulations that do not change it. */
export const MIN_ISR = 2;
/** Most stalls outlast the session timeout of the simulated clusters. */
const STALL_MS = [1, 5000] as const;
/** Staggered stalls overlap, and the first one usually changes the ISRs before the others begin. */
const STAGGERED_STALL_MS = [3000, 6000] as const;
const STAGGER_MS = [1000, 3000] as const;
/** The disks differ, so that a leader may flush long after its followers, or long before them. */
const FLUSH_MS = [1, 5, 25];

export class TroubledCluster extends BrokerCluster {
  readonly durability = new DurabilityWatch(() => this.nodes);
  readonly replicas = new ReplicaWatch(() => this.nodes, this.durability);
  readonly losses = new LossWatch(
    (id) => this.machines.find(({ name }) => name === `node${id}`)!.disk,
    () => this.nodes,
  );
  /** Functions that clear the injected disk faults. */
  readonly #diskRepairs = new Map<SimulatedMachine, () => void>();
  /** Machines whose disk has been full at some point since their broker last started serving. */
  readonly #refusedWrites = new Set<SimulatedMachine>();
  readonly #stalled = new Set<SimulatedMachine>();

  get hasStalledDisk(): boolean {
    return this.#stalled.size > 0;
  }

  override async boot(...args: Parameters<BrokerCluster['boot']>): Promise<void> {
    await super.boot(...args);
    this.losses.excusesNothing = args[2]?.['samsa.durable'] !== 'false';
    const first = this.count(0, FLUSH_MS.length - 1);
    for (const [at, machine] of this.machines.entries()) machine.flushMs = FLUSH_MS[(first + at) % FLUSH_MS.length]!;
  }

  /** Injects a temporary fault, in addition to any that are already active. */
  override trouble(): void {
    // Machines that are starting or shutting down can fail, too.
    const machine = this.pick(this.machines.filter(({ isRunning }) => isRunning));
    if (machine === undefined) return;
    const node = this.nodes.find((each) => each.machine === machine);
    const dice = this.random.float();
    if (dice < 0.3) this.crash(machine);
    else if (dice < 0.35) for (const each of this.machines) this.crash(each, false);
    else if (dice < 0.36) for (const each of this.machines) this.crash(each);
    else if (dice < 0.51 && node !== undefined) this.restart(node);
    else if (dice < 0.75) this.#troubleNetwork(machine);
    else if (dice < 0.9) this.#slowDown(machine);
    else this.#fillDisk(machine);
  }

  /** Stalls the disk of one machine or of all. A stall ends after its own time, even if its machine restarts. */
  stallDisks(): void {
    const machines = this.chance(0.1) ? this.machines : [this.pick(this.machines)!];
    const holds = this.chance(0.5) ? 'all' : 'flushes';
    for (const machine of machines) this.#stall(machine, holds, this.between(STALL_MS));
  }

  /** Stalls the disk of one machine, and later those of others, as a storage outage that spreads does. */
  staggerStalls(machines: readonly SimulatedMachine[] = this.machines): void {
    const first = this.pick(machines.filter((each) => !this.#stalled.has(each)));
    if (first === undefined) return;
    const holds = this.chance(0.5) ? 'all' : 'flushes';
    const durationMs = this.between(STAGGERED_STALL_MS);
    this.#stall(first, holds, durationMs);

    const others = machines.filter((each) => each !== first && this.chance(0.8));
    this.time.after(this.between(STAGGER_MS), () => {
      for (const machine of others) this.#stall(machine, holds, durationMs);
    });
  }

  override crash(machine: SimulatedMachine, losesPower = this.chance(0.5)): void {
    if (losesPower && machine.isRunning) this.losses.losePower(machine, () => super.crash(machine, true));
    else super.crash(machine, losesPower);
  }

  override calm(): void {
    for (const repair of this.#diskRepairs.values()) repair();
    super.calm();
  }

  /** A broker exits when its disk is full, and its supervisor restarts it. */
  protected override nodeFailed(machine: SimulatedMachine, failure: unknown): void {
    if (!this.#refusedWrites.has(machine)) {
      super.nodeFailed(machine, failure);
      return;
    }
    this.time.nextIteration(() => {
      this.tell(`${machine.name} ends: ${failure}`);
      machine.kill();
      this.startLater(machine);
    });
  }

  protected override nodeServes(node: Node): void {
    const { id, machine, broker } = node;
    this.losses.handedOver.delete(id);
    if (!this.#diskRepairs.has(machine)) this.#refusedWrites.delete(machine);
    const check = (partition: Partition): void => {
      try {
        this.losses.check(node, partition);
        this.durability.checkCommitted(node, partition, partition.log.highWatermark, node);
        if (partition.isLeader) this.replicas.check(node, partition);
      } catch (violation) {
        this.fail(violation);
      }
    };
    for (const partition of broker.replicas.all()) check(partition);
    broker.replicas.onPartitionChange(check);
  }

  #stall(machine: SimulatedMachine, holds: StalledOperations, durationMs: number): void {
    if (this.#stalled.has(machine)) return;
    this.tell(`the disk of ${machine.name} stalls, and holds ${holds}`);
    this.#stalled.add(machine);
    machine.stallDisk(holds);
    this.time.after(durationMs, () => {
      this.tell(`the disk of ${machine.name} responds again`);
      this.#stalled.delete(machine);
      machine.resumeDisk();
    });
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
