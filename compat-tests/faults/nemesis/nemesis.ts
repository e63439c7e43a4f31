/**
 * Injects faults and later undoes them. The seed determines every choice, but not the timing of the faults relative to
 * client activity.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { batches } from 'samsa-kafka/protocol';
import type { ClusterNode } from '../../harness/cluster.ts';
import type { Namespaces } from '../../harness/namespaces.ts';
import { cutPower, type Machine } from './machines.ts';

const DAY_SECONDS = 86_400;
/** The position of the CRC in a batch. The CRC covers all bytes that follow it. */
const CRC_POSITION = 17;

export type Fault = 'kill' | 'pause' | 'partition' | 'clock' | 'full-disk' | 'bit-rot' | 'power-cut';

interface NemesisOptions {
  readonly nodes: ClusterNode[];
  readonly network: Namespaces;
  readonly machineOf: (id: number) => Machine;
  readonly random: () => number;
  readonly isDurable: boolean;
}

export class Nemesis {
  readonly #nodes;
  readonly #network;
  readonly #machineOf;
  readonly #random;
  readonly #isDurable;
  readonly #undo: (() => unknown)[] = [];
  /** The nodes whose disk a fault has filled. These nodes are allowed to exit, and are restarted if they do. */
  readonly #restartable = new Set<ClusterNode>();

  constructor({ nodes, network, machineOf, random, isDurable }: NemesisOptions) {
    this.#nodes = nodes;
    this.#network = network;
    this.#machineOf = machineOf;
    this.#random = random;
    this.#isDurable = isDurable;
  }

  /**
   * Injects a fault, and resolves with a description of it.
   * @param prefix the name prefix of the topics that the clients are using
   */
  inject(fault: Fault, prefix: string) {
    const faults = {
      kill: () => this.#kill(),
      pause: () => this.#pause(),
      partition: () => this.#partition(),
      clock: () => this.#jumpClock(),
      'full-disk': () => this.#fillDisk(),
      'bit-rot': () => this.#flipBit(prefix),
      'power-cut': () => this.#cutPower(),
    };
    return faults[fault]();
  }

  /** Undoes all faults. Restarts stopped nodes, but does not wait for them to become ready. */
  async heal() {
    await Promise.all(this.#undo.splice(0).map((undo) => undo()));
    this.supervise();
  }

  /** Call this once the cluster has recovered. From then on, any node that exits causes a test failure. */
  recovered() {
    this.#restartable.clear();
  }

  /** Restarts the nodes that a fault has stopped. Throws if any other node has exited. */
  supervise() {
    for (const node of this.#nodes) {
      if (node.isRunning) continue;
      if (!this.#restartable.has(node)) node.expectRunning();
      node.launch();
    }
  }

  async #kill() {
    const nodes = this.#some();
    await Promise.all(nodes.map((node) => (this.#restartable.has(node) ? node.end() : node.kill())));
    return `kill ${idsOf(nodes)}`;
  }

  #pause() {
    const nodes = this.#some();
    for (const node of nodes) node.signal('SIGSTOP');
    this.#undo.push(...nodes.map((node) => () => node.signal('SIGCONT')));
    return `pause ${idsOf(nodes)}`;
  }

  /**
   * Cuts network links between nodes. As in Jepsen, clients can still reach every node, so they may write to a leader
   * that has already been replaced. One partition in three cuts a node off from its clients too, which delays their
   * requests.
   */
  #partition() {
    const node = this.pick(this.#nodes);
    // On Apache Kafka, a delayed EndTxn request can end the next transaction (KAFKA-17754).
    if (this.#random() < 1 / 3 && this.#nodes.every(({ kind }) => kind === 'samsa')) {
      node.silence();
      this.#undo.push(() => node.restore());
      return `drop all packets from and to ${node.id}, also those of clients`;
    }

    const others = this.#nodes.filter((other) => other !== node);
    const peers = this.pick([others, others, [this.pick(others)]]);
    const direction = this.pick(['from', 'to', 'from and to']);
    // If no ports are given, all TCP connections fail. If ports are given, only connections to those ports fail, so
    // connections opened in the opposite direction still work.
    const ports = this.pick([undefined, '9092-9093', '9092', '9093']);
    for (const peer of peers) {
      if (direction !== 'to') this.#undo.push(this.#network.block(node, peer, ports));
      if (direction !== 'from') this.#undo.push(this.#network.block(peer, node, ports));
    }
    return `drop packets ${direction} ${node.id} (peers ${idsOf(peers)}, ports ${ports ?? 'all'})`;
  }

  #jumpClock() {
    const node = this.pick(this.#nodes);
    // Apache Kafka nodes get a smaller clock jump, because they expire records and producer state as soon as their
    // clock jumps.
    const far = node.kind === 'samsa' ? 8 * DAY_SECONDS : DAY_SECONDS / 2;
    const seconds = this.pick([far, far, -far, 60, -60]);
    const { clock } = this.#machineOf(node.id);
    clock.setOffset(seconds);
    this.#undo.push(() => clock.setOffset(0));
    // Apache Kafka times its reconnect backoff with the wall clock. If a connection closes while the clock is 12 hours
    // ahead, it does not reconnect for 12 hours unless it is restarted.
    if (node.kind !== 'samsa' && seconds === far) this.#undo.push(() => node.end());
    return `shift the clock of ${node.id} by ${seconds} s`;
  }

  #fillDisk() {
    const node = this.pick(this.#nodes);
    const { disk } = this.#machineOf(node.id);
    disk.fill();
    this.#restartable.add(node);
    this.#undo.push(() => disk.free());
    return `fill the disk of ${node.id}`;
  }

  /**
   * Corrupts the last segment of a log while its broker is down. Only the last segment is chosen, because a broker
   * verifies no other segments at startup. It verifies all of that one only if it has no checkpoint.
   */
  async #flipBit(prefix: string) {
    const node = this.pick(this.#nodes);
    await node.kill();
    const candidates = readdirSync(node.data)
      .filter((name) => name.startsWith(prefix) || /^__(consumer_offsets|transaction_state)-/.test(name))
      .sort()
      .flatMap((name) => {
        const last = readdirSync(join(node.data, name))
          .filter((file) => file.endsWith('.log'))
          .sort()
          .at(-1)!;
        const bytes = readFileSync(join(node.data, name, last));
        return bytes.length === 0 ? [] : [{ file: join(name, last), bytes }];
      });
    const { file, bytes } = this.pick(candidates);
    const { start, sizeInBytes, baseOffset } = this.pick(
      Array.from(batches(bytes), ({ start, sizeInBytes, baseOffset }) => ({ start, sizeInBytes, baseOffset })),
    );
    const position = start + CRC_POSITION + Math.floor(this.#random() * (sizeInBytes - CRC_POSITION));
    bytes[position]! ^= 1 << Math.floor(this.#random() * 8);
    writeFileSync(join(node.data, file), bytes, { flag: 'r+' });
    rmSync(join(node.data, file, '..', '.samsa-checkpoint'), { force: true });
    return `flip a bit on ${node.id} in ${file} at offset ${baseOffset}`;
  }

  async #cutPower() {
    // Unless durable mode is on, cut the power to only one node: an acknowledged record is then only guaranteed to be
    // in the memory of two nodes.
    const nodes = this.#isDurable ? this.#some() : [this.pick(this.#nodes)];
    // Simulate both cases: a machine that stays powered off never resets its TCP connections, whereas one that reboots
    // quickly does.
    const isSilent = this.#random() < 0.5 && this.#nodes.length > 1;
    for (const node of nodes) node.expectRunning();
    if (isSilent) for (const node of nodes) node.silence();
    cutPower(nodes.map(({ id, pid }) => ({ pid, disk: this.#machineOf(id).disk })));
    await Promise.all(nodes.map((node) => node.end()));
    for (const node of nodes) this.#machineOf(node.id).disk.remount();
    if (isSilent) this.#undo.push(...nodes.map((node) => () => node.restore()));
    return `cut the power of ${idsOf(nodes)}${isSilent ? ' silently' : ''}`;
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)]!;
  }

  /** Picks one node half of the time, and otherwise all nodes or all but one. */
  #some() {
    const node = this.pick(this.#nodes);
    const nodes = this.pick([[node], [node], this.#nodes.filter((other) => other !== node), this.#nodes]);
    return nodes.length === 0 ? [node] : nodes;
  }
}

function idsOf(nodes: ClusterNode[]) {
  return nodes.map(({ id }) => id).join(',');
}
