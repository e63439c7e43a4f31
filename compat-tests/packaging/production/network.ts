/**
 * A network of containers that find each other by name, as does the test itself. Like a pod, a container gets a new
 * address each time. It needs the sandbox, because it mounts over /etc/hosts.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from '../../harness/commands.ts';
import { podman } from '../../harness/containers.ts';
import { run } from '../../harness/install.ts';
import { assertSandboxed } from '../../harness/suite.ts';

const SUBNET = '10.89.7';
export const GATEWAY = `${SUBNET}.1`;

export type Network = Awaited<ReturnType<typeof createNetwork>>;

export async function createNetwork(home: string) {
  assertSandboxed();
  await podman('network', 'create', '--disable-dns', '--subnet', `${SUBNET}.0/24`, 'hosts');
  const bridge = await podman('network', 'inspect', '--format', '{{.NetworkInterface}}', 'hosts');
  const file = join(home, 'hosts');
  const entries = new Map<string, string>();
  // Overwrite the file in place, so that no lookup finds it empty.
  const publish = (flag = 'r+') =>
    writeFileSync(file, `${['127.0.0.1 localhost', ...entries.values(), ''].join('\n').padEnd(2000)}\n`, { flag });
  publish('w');
  run('mount', ['--bind', file, '/etc/hosts']);
  let last = 1;
  return {
    /** Starts a container, and resolves with its address. */
    async start(name: string, host: string, args: string[]): Promise<string> {
      const address = `${SUBNET}.${++last}`;
      await podman(
        'run',
        '--detach',
        '--name',
        name,
        '--hostname',
        name,
        '--network',
        'hosts',
        '--ip',
        address,
        '--dns=127.0.0.1',
        '--no-hosts',
        `--volume=${file}:/etc/hosts:ro`,
        ...args,
      );
      // By default a bridge borrows the MAC address of a container, and is unreachable for a while when that one ends.
      await outputOf(['ip', 'link', 'set', bridge, 'address', '02:00:00:00:00:01']);
      entries.set(name, `${address} ${host}`);
      publish();
      return address;
    },
    /** Kills and removes the containers, if they exist. */
    async remove(...names: string[]): Promise<void> {
      await podman('rm', '--force', '--ignore', '--time', '0', ...names);
      for (const name of names) entries.delete(name);
      publish();
    },
  };
}
