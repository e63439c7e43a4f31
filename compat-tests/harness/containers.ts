/**
 * Runs containers with Podman, using temporary storage. A suite builds its images in a `setup` file, and runs them in its
 * sandbox, where every port is available and no packet reaches the outside network. Needs Linux and root.
 */

import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, inject } from 'vitest';
import type { TestProject } from 'vitest/node';
import { root } from '../../scripts/common/project.mjs';
import { onExit, temporaryDirectory } from './cleanup.ts';
import { exec, outputOf } from './commands.ts';
import { aptInstall, run } from './install.ts';
import { assertSandboxed } from './suite.ts';
import { until } from './wait.ts';

export const IMAGE = 'localhost/samsa:latest';

/**
 * The required Debian packages, each mapped to a file whose presence shows that it is installed. runc is used instead
 * of crun, which fails if both cgroup v1 and v2 are mounted.
 */
const PACKAGES = {
  podman: '/usr/bin/podman',
  buildah: '/usr/bin/buildah',
  // Docker's containerd.io package has its own runc, and apt would remove Docker to install another.
  runc: existsSync('/usr/bin/runc') ? '/usr/bin/runc' : '/usr/sbin/runc',
  netavark: '/usr/lib/podman/netavark',
  'aardvark-dns': '/usr/lib/podman/aardvark-dns',
  iptables: '/usr/sbin/iptables',
  iproute2: '/sbin/ip',
};

export interface Directories {
  /** A temporary directory that the setup and the suite share. */
  readonly home: string;
  /** The directory for release artefacts. */
  readonly out: string;
}

declare module 'vitest' {
  interface ProvidedContext {
    containers: Directories;
  }
}

/** Returns a suite's `setup` function. The images that `prepare` builds are available to the suite. */
export function containerSetup(prepare: (directories: Directories, project: TestProject) => void) {
  return (project: TestProject): void => {
    const home = temporaryDirectory('oci');
    const directories = { home, out: join(home, 'release') };
    project.provide('containers', directories);
    // `--scenarios` runs `vitest list`, which needs no images.
    if (process.argv[2] === 'list') return;
    if (process.getuid?.() !== 0) throw new Error('this suite runs containers, and needs root on Linux');
    const missing = Object.entries(PACKAGES).flatMap(([name, file]) => (existsSync(file) ? [] : name));
    if (missing.length > 0) aptInstall(...missing);
    // Unmount before deleting, because the storage driver bind-mounts its directory onto itself.
    onExit(() => spawnSync('umount', [join(home, 'storage', 'overlay')]));
    configure(home);
    prepare(directories, project);
  };
}

/** Prepares the sandbox of the enclosing file for Podman. Use it in only one file per suite. */
export function useContainers(): Directories {
  const directories = inject('containers');
  beforeAll(() => {
    assertSandboxed();
    configure(directories.home);
    for (const path of ['/run/netns', '/run/containers']) mkdirSync(path, { recursive: true });
    // /run/systemd is hidden so that Podman starts its helper processes itself instead of through systemd.
    for (const path of ['/run/netns', '/run/containers', '/run/systemd'].filter(existsSync)) {
      run('mount', ['-t', 'tmpfs', 'none', path]);
    }
    // With older versions of netavark, a new container can change the bridge's MAC address. `arp_notify` tells the other
    // containers, which otherwise lose DNS until their ARP entries expire (containers/netavark#833).
    writeFileSync('/proc/sys/net/ipv4/conf/all/arp_notify', '1');
    return removeContainers;
  });
  return directories;
}

function configure(home: string): void {
  const files = {
    CONTAINERS_STORAGE_CONF: `[storage]\ndriver = "overlay"\ngraphroot = "${home}/storage"\nrunroot = "${home}/run"\n`,
    // Lower the ulimits, because Podman's defaults may exceed what a sandboxed environment allows.
    CONTAINERS_CONF: `[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[network]
network_backend = "netavark"
network_config_dir = "${home}/networks"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "${home}/engine"
`,
  };
  for (const [variable, text] of Object.entries(files)) {
    process.env[variable] = join(home, `${variable}.toml`);
    writeFileSync(process.env[variable], text);
  }
  // Stop Podman from scheduling health checks with systemd timers. The tests run the health checks themselves.
  process.env.DISABLE_HC_SYSTEMD = 'true';
}

/** Runs a Podman command that must succeed, and resolves with its trimmed standard output. */
export async function podman(...args: string[]): Promise<string> {
  return (await outputOf(['podman', ...args], { timeoutMs: 120_000 })).trim();
}

/** Kills and removes the suite's containers. Named volumes remain. */
export async function removeContainers(): Promise<void> {
  await podman('rm', '--all', '--force', '--volumes', '--time', '0');
}

export function logOf(container: string): string {
  const { stdout, stderr } = spawnSync('podman', ['logs', container], { encoding: 'utf8' });
  return stdout + stderr;
}

/** Runs the image's own health check until it passes. */
export async function untilHealthy(container: string): Promise<void> {
  const isHealthy = async () => {
    const { code, err } = await exec(['podman', 'healthcheck', 'run', container]);
    // Podman uses the same exit code for a check that timed out as for a container that is not running.
    if (code === 0 || code === 1 || err.includes('exceeded timeout')) return code === 0;
    throw new Error(`${container} has ended:\n${logOf(container)}`);
  };
  await until(`${container} to be healthy`, isHealthy, 90_000).catch((cause: Error) => {
    throw new Error(`${cause.message}\n${logOf(container).slice(-3000)}`);
  });
}

/** Runs health checks manually during `work`, because Podman would need systemd timers to run them. */
export async function withHealthChecks(work: Promise<unknown>): Promise<void> {
  let isDone = false;
  const ended = work.finally(() => {
    isDone = true;
  });
  ended.catch(() => {});
  const check = async () => {
    const running = (await podman('ps', '--quiet')).split('\n').filter(Boolean);
    for (const container of running) await podman('healthcheck', 'run', container).catch(() => {});
    return isDone;
  };
  await until('Compose', check, 300_000);
  await ended;
}

/** Serves the Docker API to this process and its children, on a socket in `directory`. */
export async function serveDockerApi(directory: string): Promise<void> {
  // The Docker API looks for an image without a registry name under Docker Hub's name.
  const names = ['docker.io/library/samsa'];
  // After the first release, the recipes name the published image. They must still run this commit.
  names.push(
    ...(/ghcr\.io\/\S+\/samsa$/m.exec(readFileSync(join(root, 'deploy', 'chart', 'values.yaml'), 'utf8')) ?? []),
  );
  await podman('tag', IMAGE, ...names.flatMap((name) => [`${name}:latest`, `${name}-testcontainers:8.0.0`]));
  await serveDockerSocket(directory);
}

/** The same for a suite that does not use Samsa's image. */
export async function serveDockerSocket(directory: string): Promise<void> {
  const socket = join(directory, 'docker.sock');
  process.env.DOCKER_HOST = `unix://${socket}`;
  spawn('podman', ['system', 'service', '--time=0', process.env.DOCKER_HOST], { stdio: 'ignore' }).unref();
  await until("Docker's API", () => existsSync(socket));
}

/** Stops a container with SIGTERM and removes it. Throws unless it exits with code 0. */
export async function stopCleanly(container: string): Promise<void> {
  await podman('stop', '--time', '60', container);
  const code = await podman('inspect', '--format', '{{.State.ExitCode}}', container);
  if (code !== '0') throw new Error(`${container} ended with ${code}:\n${logOf(container)}`);
  await podman('rm', container);
}
