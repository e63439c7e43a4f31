/**
 * Gives each cluster node its own network namespace on a bridge. Disconnecting a node silently
 * drops its packets. Needs Linux, root and `ip`.
 */
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import type { ClusterNode, Network } from './cluster.ts';

export interface Namespaces extends Network {
  silence(node: Pick<ClusterNode, 'id'>): void;
  /**
   * Drops the packets from one node to another, but not the reverse. Returns a function that undoes it.
   * @param ports a range such as `9092-9093`, to drop only packets for these destination ports
   */
  block(from: ClusterNode, to: ClusterNode, ports?: string): () => void;
}

/** Whether this process can create namespaces. */
export function hasNamespaces(): boolean {
  const name = `probe-${process.pid}`;
  try {
    ip('netns', 'add', name);
    ip('netns', 'del', name);
    return true;
  } catch {
    return false;
  }
}

export function namespaces(): Namespaces {
  // Keep the bridge name short, because Linux limits network interface names to 15 characters.
  const bridge = `k${randomInt(16 ** 6).toString(16)}`;
  const network = `10.${randomInt(128, 256)}.${randomInt(0, 256)}`;
  const made = new Set<number>();
  const host = (id: number) => `${network}.${id}`;
  const port = (id: number) => `${bridge}-${id}`;
  ip('link', 'add', bridge, 'type', 'bridge');
  ip('address', 'add', `${host(254)}/24`, 'dev', bridge);
  ip('link', 'set', bridge, 'up');

  const add = (id: number) => {
    const inside = ['-n', port(id)];
    ip('netns', 'add', port(id));
    ip('link', 'add', port(id), 'type', 'veth', 'peer', 'name', 'eth0', 'netns', port(id));
    ip('link', 'set', port(id), 'master', bridge, 'up');
    ip(...inside, 'address', 'add', `${host(id)}/24`, 'dev', 'eth0');
    for (const device of ['lo', 'eth0']) ip(...inside, 'link', 'set', device, 'up');
    // Routing table 100 discards packets silently by routing them to a gateway that does not exist. A blackhole route
    // would not work, because it reports an error to the sender.
    ip(...inside, 'neighbour', 'add', host(253), 'lladdr', '02:00:00:00:00:01', 'dev', 'eth0');
    ip(...inside, 'route', 'add', 'default', 'via', host(253), 'table', '100');
    made.add(id);
  };

  return {
    host,
    command(id, command) {
      if (!made.has(id)) add(id);
      return ['ip', 'netns', 'exec', port(id), ...command];
    },
    silence: ({ id }) => ip('link', 'set', port(id), 'nomaster'),
    restore: ({ id }) => ip('link', 'set', port(id), 'master', bridge),
    block(from, to, ports) {
      const rule = ['to', host(to.id), ...(ports === undefined ? [] : ['dport', ports]), 'table', '100'];
      ip('-n', port(from.id), 'rule', 'add', ...rule);
      return () => ip('-n', port(from.id), 'rule', 'del', ...rule);
    },
    end() {
      for (const id of made) {
        ip('link', 'del', port(id));
        ip('netns', 'del', port(id));
      }
      ip('link', 'del', bridge);
    },
  };
}

function ip(...args: string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
