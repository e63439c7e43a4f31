/**
 * Builds the image's files in two folders that `deploy/Dockerfile` copies. `samsa/` has the single executable, and the
 * paths that users of other images expect. `system/` has a shell, basic programs and libraries, copied from this machine.
 */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { machine } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { packagesOf } from '../build/packages.mjs';
import { root } from '../common/bootstrap.mjs';
import { LEGAL_FILES } from './program.mjs';

/** The Dockerfile's `SAMSA_CACHE_DIR`. The program is pre-extracted there, so the root file system can be read-only. */
const CACHE = '/usr/local/lib/samsa';

/**
 * The mount points that the image creates as world-writable directories. A new volume inherits the permissions of its
 * mount point. If the mount point did not exist, Docker would create one that only root can write to.
 */
const WRITABLE = [
  '/var/lib/samsa',
  '/var/lib/kafka',
  '/var/lib/kafka/data',
  '/bitnami',
  '/bitnami/kafka',
  '/bitnami/kafka/data',
  '/bitnami/kafka/config',
  '/kafka',
  '/tmp/kraft-combined-logs',
  '/tmp/kafka-logs',
  '/opt/bitnami/kafka/config',
];
/** Where Apache's and Confluent's images have a sample `server.properties`. */
const SAMPLE_DIRECTORIES = ['/opt/kafka/config', '/opt/kafka/config/kraft', '/etc/kafka', '/etc/kafka/kraft'];
const MOUNT_POINTS = ['/etc/kafka/secrets', '/mnt/shared/config', '/docker-entrypoint-initdb.d'];

/** The names in `deploy/image/tools/tools.ts`. */
const KAFKA_TOOLS = [
  'kafka-topics',
  'kafka-broker-api-versions',
  'kafka-cluster',
  'kafka-metadata-quorum',
  'kafka-configs',
  'cub',
  'kafka-console-producer',
  'kafka-console-consumer',
  'kafka-consumer-groups',
  'kafka-acls',
  'kafka-get-offsets',
];
/**
 * Where Confluent's, Apache's and Bitnami's images have a tool.
 * @param {string} tool
 */
const pathsOf = (tool) => [
  `/usr/bin/${tool}`,
  ...['/usr/bin', '/opt/kafka/bin', '/opt/bitnami/kafka/bin'].map((directory) => `${directory}/${tool}.sh`),
];
/**
 * The symlinks to create for each script in `deploy/image/`.
 * @type {Record<string, string[]>}
 */
const LINKS = {
  'entrypoint.mjs': [
    '/usr/local/bin/samsa-entrypoint',
    '/etc/kafka/docker/run',
    '/entrypoint.sh',
    '/run.sh',
    '/opt/bitnami/scripts/kafka/entrypoint.sh',
    '/opt/bitnami/scripts/kafka/run.sh',
  ],
  'ready.mjs': ['/usr/local/bin/samsa-ready'],
};
const CONFLUENT = '/etc/confluent/docker';
/** Where to copy each file of `deploy/image/scripts/`. */
const SHELL_SCRIPTS = {
  nc: ['/usr/bin/nc'],
  'kafka-storage': pathsOf('kafka-storage'),
  'kafka-server-start': pathsOf('kafka-server-start'),
  'confluent-run': [`${CONFLUENT}/run`],
  'confluent-step': [`${CONFLUENT}/configure`, `${CONFLUENT}/ensure`],
  'confluent-launch': [`${CONFLUENT}/launch`],
};
/** Scripts that start scripts call, and that have nothing to do here. Testcontainers for Python starts ZooKeeper. */
const NO_OPS = [`${CONFLUENT}/bash-config`, '/opt/bitnami/scripts/kafka/setup.sh', '/usr/bin/zookeeper-server-start'];

const ETC = {
  '/etc/passwd':
    'root:x:0:0:root:/root:/sbin/nologin\nsamsa:x:1000:0:Samsa:/var/lib/samsa:/sbin/nologin\n' +
    // Dockerfiles that extend Apache's or Confluent's image switch back to this name.
    'appuser:x:1000:0:Samsa:/var/lib/samsa:/sbin/nologin\n',
  '/etc/group': 'root:x:0:\n',
  '/etc/nsswitch.conf': 'hosts: files dns\n',
};

const COMMON_LICENSES = '/usr/share/common-licenses';

/** The Debian packages whose programs the image has. Every Debian and Ubuntu system has them. */
const PROGRAM_PACKAGES = ['bash', 'coreutils', 'findutils', 'grep', 'gzip', 'hostname', 'mawk', 'sed', 'tar'];

/**
 * @param {string} singleFile the executable for this machine, which must run Debian or Ubuntu
 * @param {import('./program.mjs').Program} program
 * @param {string} directory
 * @returns the Debian packages whose files the image contains
 */
export function buildImageRoot(singleFile, program, directory) {
  rmSync(directory, { recursive: true, force: true });
  const umask = process.umask(0o022);
  try {
    addSamsa(tree(join(directory, 'samsa')), singleFile, program);
    const natives = [...program.files.keys()].filter((path) => path.endsWith('.node'));
    const binaries = [singleFile, ...natives.map((path) => join(directory, 'samsa', CACHE, program.name, path))];
    const system = tree(join(directory, 'system'));
    return addSystem(system, [...binaries, ...addPrograms(system)]);
  } finally {
    process.umask(umask);
  }
}

/**
 * @param {ReturnType<typeof tree>} to
 * @param {string} singleFile
 * @param {import('./program.mjs').Program} program
 */
function addSamsa(to, singleFile, { name, files }) {
  to.copy(singleFile, '/usr/local/bin/samsa');
  for (const [path, content] of files) to.write(`${CACHE}/${name}/${path}`, content);
  for (const file of LEGAL_FILES) to.link(`../../../..${CACHE}/${name}/${file}`, `/usr/share/doc/samsa/${file}`);
  const scripts = join(root, 'deploy', 'image');
  for (const script of readdirSync(scripts).filter((each) => each.endsWith('.mjs'))) {
    const path = `${CACHE}/${name}/image/${script}`;
    to.copy(join(scripts, script), path);
    for (const link of LINKS[script] ?? []) to.link(path, link);
  }
  const tools = `${CACHE}/${name}/image/tools.mjs`;
  to.write(tools, bundleTools(), 0o755);
  for (const link of KAFKA_TOOLS.flatMap(pathsOf)) to.link(tools, link);
  // Start scripts edit Confluent's files, under any user ID. Samsa's own entrypoint neither runs nor reads them.
  for (const [script, paths] of Object.entries(SHELL_SCRIPTS)) {
    const text = readFileSync(join(scripts, 'scripts', script));
    for (const path of paths) to.write(path, text, path.startsWith(CONFLUENT) ? 0o777 : 0o755);
  }
  to.directory(CONFLUENT, 0o777);
  to.write('/etc/kafka/kafka.properties', '', 0o666);
  for (const directory of SAMPLE_DIRECTORIES) {
    to.write(`${directory}/server.properties`, readFileSync(join(scripts, 'server.properties')), 0o666);
    // `sed -i` replaces the file.
    to.directory(directory, 0o777);
  }
  // Testcontainers for Rust writes its start script here.
  to.directory('/opt/kafka', 0o1777);
  for (const path of NO_OPS) to.write(path, '#!/bin/bash\n', 0o755);
  to.directory('/tmp', 0o1777);
  for (const path of WRITABLE) to.directory(path, 0o777);
  for (const path of MOUNT_POINTS) to.directory(path, 0o755);
}

/** Bundles Kafka's tools with the parts of Samsa's client that they use, outside the npm package. */
export function bundleTools() {
  const require = createRequire(import.meta.url);
  const { outputFiles, metafile } = require('esbuild').buildSync({
    entryPoints: [join(root, 'deploy', 'image', 'tools', 'main.ts')],
    external: Object.keys(require('../../package.json').dependencies),
    absWorkingDir: root,
    bundle: true,
    format: 'esm',
    platform: 'node',
    write: false,
    metafile: true,
    // The bundled CommonJS libraries require Node's modules.
    banner: { js: "var require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
  });
  const licensed = JSON.parse(readFileSync(join(root, 'dist', '.packages.json'), 'utf8'));
  const missing = packagesOf(Object.keys(metafile.inputs)).find((path) => !licensed.includes(path));
  if (missing !== undefined) throw new Error(`the image's tools bundle ${missing}, whose license Samsa does not ship`);
  return outputFiles[0].text;
}

/**
 * Returns the paths of the binaries among the programs.
 * @param {ReturnType<typeof tree>} to
 */
function addPrograms(to) {
  const paths = output('dpkg-query', ['--listfiles', ...PROGRAM_PACKAGES]).match(/^(\/usr)?\/bin\/.+/gm) ?? [];
  for (const path of paths) to.copy(path, `/usr/bin/${basename(path)}`);
  to.link('usr/bin', '/bin');
  // As in Confluent's image, `sh` is bash. Health checks end with `|| exit -1`, which dash rejects.
  to.link('bash', '/usr/bin/sh');
  to.link('mawk', '/usr/bin/awk');
  // Testcontainers for Go copies its start script into this directory.
  to.directory('/usr/sbin', 0o755);
  return paths.filter((path) => readFileSync(path).toString('latin1', 1, 4) === 'ELF');
}

/**
 * Copies the system files into the image. Also writes their Debian package metadata to the location that distroless
 * images use, so that vulnerability scanners can find it.
 * @param {ReturnType<typeof tree>} to
 * @param {string[]} binaries
 */
function addSystem(to, binaries) {
  const libraries = librariesOf(binaries);
  for (const path of libraries) to.copy(path, path);
  for (const [path, text] of Object.entries(ETC)) to.write(path, text);
  to.write('/etc/os-release', readFileSync('/etc/os-release'));
  // Debian's copyright files refer to this directory for the texts of the GPL and other common licenses.
  for (const name of readdirSync(COMMON_LICENSES)) {
    to.write(`${COMMON_LICENSES}/${name}`, readFileSync(join(COMMON_LICENSES, name)));
  }
  const owners = output('dpkg-query', ['--search', ...libraries.map((path) => `*/${basename(path)}`)]);
  const architecture = output('dpkg', ['--print-architecture']).trim();
  const names = [...owners.matchAll(new RegExp(`^([^:\\s]+):${architecture}: `, 'gm'))].flatMap(
    ([, name]) => name ?? [],
  );
  return [...new Set([...names, ...PROGRAM_PACKAGES])].sort().map((name) => {
    const status = output('dpkg-query', ['--status', `${name}:${architecture}`]);
    to.write(`/var/lib/dpkg/status.d/${name}`, status);
    const copyright = `/usr/share/doc/${name}/copyright`;
    to.write(copyright, readFileSync(copyright));
    return { name, version: /^Version: (.*)$/m.exec(status)?.[1] ?? '' };
  });
}

/**
 * Returns the paths of the shared libraries that these programs need, including the dynamic loader. It prefers
 * Debian's own, because an image would not search the directory of a separately installed compiler.
 * @param {string[]} binaries
 */
export function librariesOf(binaries) {
  const listed = output('env', [`LD_LIBRARY_PATH=/lib/${machine()}-linux-gnu`, 'ldd', ...binaries]);
  return [...new Set([...listed.matchAll(/(\/\S+) \(0x/g)].flatMap(([, path]) => path ?? []))];
}

/**
 * Returns helpers for creating an image's files under the directory `base`. The helpers take paths as they will appear
 * inside the image.
 * @param {string} base
 */
function tree(base) {
  /** @param {string} path */
  const place = (path) => {
    mkdirSync(dirname(join(base, path)), { recursive: true });
    return join(base, path);
  };
  return {
    /**
     * @param {string} path
     * @param {string | Buffer} content
     * @param {number} [mode]
     */
    write(path, content, mode) {
      writeFileSync(place(path), content);
      if (mode !== undefined) chmodSync(place(path), mode);
    },
    /**
     * @param {string} target
     * @param {string} path
     */
    link: (target, path) => symlinkSync(target, place(path)),
    /**
     * @param {string} source
     * @param {string} path
     */
    copy(source, path) {
      copyFileSync(source, place(path));
      chmodSync(place(path), 0o755);
    },
    /**
     * @param {string} path
     * @param {number} mode
     */
    directory(path, mode) {
      mkdirSync(place(path), { recursive: true });
      chmodSync(place(path), mode);
    },
  };
}

/**
 * @param {string} command
 * @param {string[]} args
 */
function output(command, args) {
  return execFileSync(command, args, { encoding: 'utf8' });
}
