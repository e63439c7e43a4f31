/** Finds the data volume, and checks that the broker can use it. `root` is '' in a container; tests give a directory. */
import { accessSync, constants, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Where users mount volumes, and the directory of the data in each.
 * @type {[string, string][]}
 */
const VOLUMES = [
  ['/var/lib/kafka/data', ''],
  ['/var/lib/kafka', '/data'],
  ['/bitnami/kafka/data', ''],
  ['/bitnami/kafka', '/data'],
  ['/bitnami', '/kafka/data'],
  ['/tmp/kraft-combined-logs', ''],
  ['/tmp/kafka-logs', ''],
  ['/kafka', '/data'],
];
/** @type {[string, string]} */
const OWN_VOLUME = ['/var/lib/samsa', '/data'];
/** Docker always mounts the image's own volume. Unless the user has named one, its name is random. */
const ANONYMOUS = /\/[0-9a-f]{64}\/_data$/;

/** The volume that holds the data unless `log.dirs` is set. */
export function dataVolume(root = '') {
  const mounts = mountsOf(root);
  const [place, below] = VOLUMES.find(([each]) => mounts.has(each)) ?? OWN_VOLUME;
  return { place, directory: place + below };
}

/**
 * Returns a warning if the user has mounted a data volume, but a log directory is outside all volumes.
 * @param {string[]} logDirs
 */
export function persistenceWarning(logDirs, root = '') {
  const mounts = mountsOf(root);
  const { place, directory } = dataVolume(root);
  const outside = logDirs.find((path) => ![...mounts.keys()].some((mount) => `${path}/`.startsWith(`${mount}/`)));
  if (outside === undefined || !mounts.has(place) || ANONYMOUS.test(mounts.get(place) ?? '')) return undefined;
  return `the data will not persist when this container is removed: a volume is mounted at ${place}, but the log directory is ${outside}. Set KAFKA_LOG_DIRS=${directory}`;
}

/**
 * Returns the problem and its fix if another user, such as Bitnami's 1001, owns logs that this process cannot write.
 * The broker would notice some of those files only when a client first writes to them.
 * @param {string} directory
 */
export function ownershipError(directory) {
  const denied = firstDenied(directory, /^\.lock$|-\d+$/);
  if (denied === undefined) return undefined;
  const userId = process.getuid?.();
  const ownerId = statSync(denied).uid;
  const chown = `run docker run --rm --user 0 --volumes-from CONTAINER busybox chown -R ${userId} ${directory}`;
  const inDocker =
    ownerId === 0 ? chown : `set user: "${ownerId}" in Compose (docker run --user ${ownerId}), or ${chown}`;
  const fix = process.env.KUBERNETES_SERVICE_HOST ? `set securityContext.fsGroup: ${userId} for the pod` : inDocker;
  const meta = join(directory, 'meta.properties');
  const isOfZooKeeper = !accessError(meta, constants.R_OK) && /^version=0/m.test(readFileSync(meta, 'utf8'));
  const migration =
    '. The data is from ZooKeeper-based Kafka, so migrate it to KRaft first. If it is disposable, just remove the volume (docker volume rm)';
  return `the broker runs as user ${userId}, and ${denied} belongs to user ${ownerId}: ${fix}${isOfZooKeeper ? migration : ''}`;
}

/**
 * Searches `path`, and everything below its entries that match `names`. The broker reports all other disk errors.
 * @param {string} path
 * @returns {string | undefined}
 */
function firstDenied(path, names = /./) {
  try {
    const stat = statSync(path);
    if (stat.uid !== process.getuid?.() && accessError(path, constants.W_OK) === 'EACCES') return path;
    const entries = stat.isDirectory() ? readdirSync(path).filter((name) => names.test(name)) : [];
    return entries.map((name) => firstDenied(join(path, name))).find(Boolean);
  } catch {
    return undefined;
  }
}

/**
 * @param {string} path
 * @param {number} mode
 */
function accessError(path, mode) {
  try {
    accessSync(path, mode);
  } catch (error) {
    return /** @type {NodeJS.ErrnoException} */ (error).code;
  }
}

/** The source of each mount point. */
function mountsOf(root = '') {
  const lines = readFileSync(`${root}/proc/self/mountinfo`, 'utf8').trim().split('\n');
  return new Map(lines.map((line) => line.split(' ')).map(([, , , source, place]) => [place, source]));
}
