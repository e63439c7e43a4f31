/**
 * Runs containers for tests with Podman, using separate storage and new network, mount and PID namespaces. Inside these
 * namespaces, every port is available, no packets reach the outside network, and no process outlives the test. Requires
 * Linux and root privileges.
 */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { aptInstall } from './chromium.ts';
import { run } from './install.ts';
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

/** Calls `work` with a temporary directory, where Podman and Buildah in all child processes store their images. */
export async function withContainers(work) {
  if (process.getuid?.() !== 0) throw new Error('this suite runs containers, and needs root on Linux');
  const missing = Object.keys(PACKAGES).filter((name) => !existsSync(PACKAGES[name]));
  if (missing.length > 0) aptInstall(...missing);
  const home = mkdtempSync(join(tmpdir(), 'samsa-oci-'));
  try {
    configure(home);
    await work(home);
  } finally {
    // Unmount before deleting, because the storage driver bind-mounts its directory onto itself.
    spawnSync('umount', [join(home, 'storage', 'overlay')]);
    rmSync(home, { recursive: true, force: true });
  }
}

function configure(home) {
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

/** Runs a Node program in the new namespaces, with inherited output. A failure sets `process.exitCode`. */
export function runIsolated(program, args) {
  for (const directory of ['/run/netns', '/run/containers']) mkdirSync(directory, { recursive: true });
  // The shell stays alive as PID 1 so that it can reap orphaned processes. /run/systemd is hidden so that Podman starts
  // its helper processes itself instead of through systemd.
  // With older versions of netavark, a new container can change the bridge's MAC address. `arp_notify` tells the other
  // containers, which otherwise lose DNS until their ARP entries expire (containers/netavark#833).
  const script = `ip link set lo up && for each in /run/netns /run/containers /run/systemd; do [ ! -d $each ] || mount -t tmpfs none $each; done
    echo 1 > /proc/sys/net/ipv4/conf/all/arp_notify
    "$@"; status=$?; podman rm --all --force --time 0 >/dev/null 2>&1; exit $status`;
  const namespaces = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
  const command = [...namespaces, 'bash', '-c', script, 'bash', process.execPath, program, ...args];
  if (spawnSync('unshare', command, { stdio: 'inherit' }).status !== 0) process.exitCode = 1;
}

/**
 * Runs a Podman command and resolves with its standard output. On failure, rejects with an error that has the
 * properties `code`, `stdout` and `stderr`.
 */
export async function podman(...args) {
  return (await promisify(execFile)('podman', args, { timeout: 120_000 })).stdout.trim();
}

export function logOf(container) {
  const { stdout, stderr } = spawnSync('podman', ['logs', container], { encoding: 'utf8' });
  return stdout + stderr;
}

/** Runs the image's own health check until it passes. */
export async function untilHealthy(container) {
  const isHealthy = async () => {
    try {
      await podman('healthcheck', 'run', container);
      return true;
    } catch ({ code, stderr }) {
      // Podman uses the same exit code for a check that timed out as for a container that is not running.
      if (code === 1 || stderr.includes('exceeded timeout')) return false;
      throw new Error(`${container} has ended:\n${logOf(container)}`);
    }
  };
  await until(`${container} to be healthy`, isHealthy, 90_000).catch((cause) => {
    throw new Error(`${cause.message}\n${logOf(container).slice(-3000)}`);
  });
}

/** Runs health checks manually during `work`, because Podman would need systemd timers to run them. */
export async function withHealthChecks(work) {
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
export async function serveDockerApi(directory) {
  // The Docker API looks for an image without a registry name under Docker Hub's name.
  await podman('tag', IMAGE, 'docker.io/library/samsa:latest');
  const socket = join(directory, 'docker.sock');
  process.env.DOCKER_HOST = `unix://${socket}`;
  spawn('podman', ['system', 'service', '--time=0', process.env.DOCKER_HOST], { stdio: 'ignore' }).unref();
  await until("Docker's API", () => existsSync(socket));
}

/** Stops a container with SIGTERM and removes it. Throws unless it exits with code 0. */
export async function stopCleanly(container) {
  await podman('stop', '--time', '60', container);
  const code = await podman('inspect', '--format', '{{.State.ExitCode}}', container);
  if (code !== '0') throw new Error(`${container} ended with ${code}:\n${logOf(container)}`);
  await podman('rm', container);
}

/** Builds the release artefacts, and tags the image as `IMAGE`. */
export function release(out, ...parts) {
  return run(process.execPath, [join('scripts', 'release.mjs'), ...parts, '--out', out, '--tag', IMAGE]);
}
