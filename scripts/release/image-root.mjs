/**
 * Builds the image's files in three folders that `deploy/Dockerfile` copies. `samsa/` has the single executable, and the
 * paths that users of other images expect. `system/` has the few Debian files that the executable needs, copied from
 * this machine. `testcontainers/` replaces `system/` in the image for Testcontainers, and adds a shell.
 */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { root } from '../bootstrap.mjs';

/** The Dockerfile's `SAMSA_CACHE_DIR`. The program is pre-extracted there, so the root file system can be read-only. */
const CACHE = '/usr/local/lib/samsa';

/**
 * The mount points that the image creates as world-writable directories. A new volume inherits the permissions of its
 * mount point. If the mount point did not exist, Docker would create one that only root can write to.
 */
const WRITABLE = [
  ...['/var/lib/samsa', '/var/lib/kafka', '/var/lib/kafka/data', '/bitnami', '/bitnami/kafka', '/bitnami/kafka/data'],
  ...['/bitnami/kafka/config', '/kafka', '/tmp/kraft-combined-logs', '/tmp/kafka-logs'],
];
const MOUNT_POINTS = ['/etc/kafka/secrets', '/mnt/shared/config', '/docker-entrypoint-initdb.d'];

const KAFKA_TOOLS = [
  ...['kafka-topics', 'kafka-broker-api-versions', 'kafka-console-producer', 'kafka-console-consumer'],
  ...['kafka-consumer-groups', 'kafka-configs', 'kafka-acls', 'kafka-storage', 'kafka-server-start', 'cub'],
];
/** The symlinks to create for each script in `deploy/image/`. */
const LINKS = {
  'entrypoint.mjs': [
    ...['/usr/local/bin/samsa-entrypoint', '/etc/kafka/docker/run', '/etc/confluent/docker/run'],
    '/opt/bitnami/scripts/kafka/run.sh',
  ],
  'ready.mjs': ['/usr/local/bin/samsa-ready', '/usr/local/bin/nc'],
  'kafka-tool.mjs': KAFKA_TOOLS.flatMap((tool) => [
    `/usr/local/bin/${tool}`,
    ...['/usr/local/bin', '/opt/kafka/bin', '/opt/bitnami/kafka/bin'].map((directory) => `${directory}/${tool}.sh`),
  ]),
};

const ETC = {
  '/etc/passwd': 'root:x:0:0:root:/root:/sbin/nologin\nsamsa:x:1000:0:Samsa:/var/lib/samsa:/sbin/nologin\n',
  '/etc/group': 'root:x:0:\n',
  '/etc/nsswitch.conf': 'hosts: files dns\n',
};

/** The programs that the start scripts of the Testcontainers modules use, by Debian package. */
const TESTCONTAINERS_PROGRAMS = {
  bash: ['bash'],
  coreutils: ['cat', 'cut', 'sleep'],
  grep: ['grep'],
  hostname: ['hostname'],
  sed: ['sed'],
};
const NO_OP = '#!/bin/bash\n';
/** The files in Confluent's Kafka image that the Testcontainers start scripts run or edit. */
const TESTCONTAINERS_SCRIPTS = {
  '/etc/confluent/docker/bash-config': NO_OP,
  '/etc/confluent/docker/ensure': NO_OP,
  '/etc/confluent/docker/configure': `#!/bin/bash
# Testcontainers appends a kafka-storage command. Samsa formats its directory at startup, so only a SCRAM user matters.
function kafka-storage {
  while (($# > 1)); do
    if [[ $1 == --add-scram ]]; then samsa-entrypoint format --ignore-formatted "$1" "$2" || exit; fi
    shift
  done
}
`,
  // The Testcontainers module for Python starts ZooKeeper by default. Nothing connects to it, so a no-op script is
  // enough.
  '/usr/local/bin/zookeeper-server-start': NO_OP,
};

/**
 * @param singleFile the executable for this machine, which must run Debian or Ubuntu
 * @returns for each image, `{ name, version }` of the Debian packages whose files it contains
 */
export function buildImageRoot(singleFile, program, directory) {
  rmSync(directory, { recursive: true, force: true });
  const umask = process.umask(0o022);
  try {
    addSamsa(tree(join(directory, 'samsa')), singleFile, program);
    const natives = [...program.files.keys()].filter((path) => path.endsWith('.node'));
    const binaries = [singleFile, ...natives.map((path) => join(directory, 'samsa', CACHE, program.name, path))];
    return {
      image: addSystem(tree(join(directory, 'system')), binaries),
      testcontainers: addTestcontainers(tree(join(directory, 'testcontainers')), binaries),
    };
  } finally {
    process.umask(umask);
  }
}

function addSamsa(to, singleFile, { name, files }) {
  to.copy(singleFile, '/usr/local/bin/samsa');
  for (const [path, content] of files) to.write(`${CACHE}/${name}/${path}`, content);
  const scripts = join(root, 'deploy', 'image');
  for (const script of readdirSync(scripts).filter((each) => each.endsWith('.mjs'))) {
    const path = `${CACHE}/${name}/image/${script}`;
    to.copy(join(scripts, script), path);
    for (const link of LINKS[script] ?? []) to.link(path, link);
  }
  to.directory('/tmp', 0o1777);
  for (const path of WRITABLE) to.directory(path, 0o777);
  for (const path of MOUNT_POINTS) to.directory(path, 0o755);
}

function addTestcontainers(to, binaries) {
  const programs = Object.values(TESTCONTAINERS_PROGRAMS).flatMap((names) => names.map((name) => `/bin/${name}`));
  for (const path of programs) to.copy([`/usr${path}`, path].find(existsSync), path);
  to.link('bash', '/bin/sh');
  // Make the scripts and their directory writable. The Testcontainers start scripts edit them with `sed -i`, which also
  // needs to write to the directory.
  to.directory('/etc/confluent/docker', 0o777);
  for (const [path, text] of Object.entries(TESTCONTAINERS_SCRIPTS)) to.write(path, text, 0o777);
  to.link('/etc/confluent/docker/run', '/etc/confluent/docker/launch');
  // The Testcontainers module for Go copies its start script into this directory.
  to.directory('/usr/sbin', 0o755);
  const installed = programs.map((path) => to.pathOf(path));
  return addSystem(to, [...binaries, ...installed], Object.keys(TESTCONTAINERS_PROGRAMS));
}

/**
 * Copies the system files into the image. Also writes their Debian package metadata to the location that distroless
 * images use, so that vulnerability scanners can find it.
 */
function addSystem(to, binaries, programPackages = []) {
  const libraries = librariesOf(binaries);
  for (const path of libraries) to.copy(path, path);
  for (const [path, text] of Object.entries(ETC)) to.write(path, text);
  to.write('/etc/os-release', readFileSync('/etc/os-release'));
  const owners = output('dpkg-query', ['--search', ...libraries.map((path) => `*/${basename(path)}`)]);
  const architecture = output('dpkg', ['--print-architecture']).trim();
  const names = [...owners.matchAll(new RegExp(`^([^:\\s]+):${architecture}: `, 'gm'))].map(([, name]) => name);
  return [...new Set([...names, ...programPackages])].sort().map((name) => {
    const status = output('dpkg-query', ['--status', `${name}:${architecture}`]);
    to.write(`/var/lib/dpkg/status.d/${name}`, status);
    const copyright = `/usr/share/doc/${name}/copyright`;
    if (existsSync(copyright)) to.write(copyright, readFileSync(copyright));
    return { name, version: /^Version: (.*)$/m.exec(status)[1] };
  });
}

/** Returns the paths of the shared libraries that these programs need, including the dynamic loader. */
export function librariesOf(binaries) {
  return [...new Set([...output('ldd', binaries).matchAll(/(\/\S+) \(0x/g)].map(([, path]) => path))];
}

/**
 * Returns helpers for creating an image's files under the directory `base`. The helpers take paths as they will appear
 * inside the image.
 */
export function tree(base) {
  const place = (path) => {
    mkdirSync(dirname(join(base, path)), { recursive: true });
    return join(base, path);
  };
  return {
    pathOf: place,
    write(path, content, mode) {
      writeFileSync(place(path), content);
      if (mode !== undefined) chmodSync(place(path), mode);
    },
    link: (target, path) => symlinkSync(target, place(path)),
    copy(source, path) {
      copyFileSync(source, place(path));
      chmodSync(place(path), 0o755);
    },
    directory(path, mode) {
      mkdirSync(place(path), { recursive: true });
      chmodSync(place(path), mode);
    },
  };
}

function output(command, args) {
  return execFileSync(command, args, { encoding: 'utf8' });
}
