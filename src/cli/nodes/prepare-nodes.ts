/** The preparation that `samsa start --brokers N` does before spawning the node processes. */
import type { BrokerConfig } from '../../broker/config/broker-config.ts';
import { type ConfigSources, loadBrokerConfig } from '../../broker/config/load-broker-config.ts';
import { replicationFactor } from '../../common/config/cluster-size.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { findMachine, type MachineOptions, type MachinePorts, machineDefaults } from './machine.ts';
import { checkNodeDirectories, formatNodes } from './node-directories.ts';
import { type NodePlan, planNodes } from './node-settings.ts';

export interface NodesOptions extends Pick<MachineOptions, 'host' | 'join'> {
  readonly brokers: number;
  readonly sources: ConfigSources;
}

export interface PreparedNodes {
  /** The base configuration, in single-broker form. */
  readonly config: BrokerConfig;
  /** `key=value` pairs, passed to each node with `--default`. */
  readonly defaults: readonly string[];
  readonly nodes: readonly NodePlan[];
}

/**
 * Joins a cluster if requested, and formats the directories of new nodes. Rejects with the same errors as
 * `findMachine`.
 */
export async function prepareNodes(options: NodesOptions, ports: MachinePorts): Promise<PreparedNodes> {
  const { brokers, sources } = options;
  const { defaults: given = [] } = sources;
  // Ignore warnings here; the nodes log them.
  const load = (more: readonly string[]) => loadBrokerConfig({ ...sources, defaults: [...given, ...more] }).config;
  const machine = await findMachine({ ...options, load }, ports);
  // With several machines, the default replication factor depends on the cluster-wide broker count.
  const more =
    machine === undefined
      ? [`default.replication.factor=${replicationFactor(brokers)}`]
      : machineDefaults(machine.host);
  const config = load(more);
  const nodes = planNodes(config, brokers, machine);
  checkNodeDirectories(ports.fs, config, nodes);
  await formatNodes(config, nodes, ports, machine);
  if (machine !== undefined) {
    const { host, port } = nodes[0]!.controllerEndpoint;
    ports.logger.info({}, `this is machine ${machine.number}; others join with --join ${hostAndPort(host, port)}`);
  }
  return { config, defaults: [...given, ...more], nodes };
}
