/** The software bill of materials of an artefact, in CycloneDX 1.6. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packagesOf } from '../build/packages.mjs';
import { root } from '../common/bootstrap.mjs';
import { version } from './program.mjs';

/** @param {string[]} path */
const read = (...path) => JSON.parse(readFileSync(join(root, ...path), 'utf8'));

/** The packages bundled into the npm package, plus its dependencies for all platforms. */
export function componentsOfPackage() {
  const { packages } = read('package-lock.json');
  return npmComponents(Object.keys(packages).filter((path) => path !== '' && !packages[path].dev));
}

/**
 * @param {import('./program.mjs').Program} program
 * @param {{ version: string }} node
 */
export function componentsOfSingleFile(program, node) {
  const runtime = { type: 'platform', name: 'node', version: node.version, purl: `pkg:generic/node@${node.version}` };
  return [
    { ...runtime, cpe: `cpe:2.3:a:nodejs:node.js:${node.version}:*:*:*:*:*:*:*`, licenses: [{ expression: 'MIT' }] },
    ...npmComponents(packagesOf([...program.files.keys()])),
  ];
}

/** @param {{ name: string, version: string }[]} packages from this machine's distribution */
export function systemComponents(packages) {
  const [, distribution] = /^ID=(\w+)/m.exec(readFileSync('/etc/os-release', 'utf8')) ?? [];
  return packages.map(({ name, version }) => {
    const purl = `pkg:deb/${distribution}/${encodeURIComponent(name)}@${encodeURIComponent(version)}`;
    return { type: 'library', name, version, purl };
  });
}

/**
 * Builds an SBOM document. It has no timestamp or serial number, so that the output is reproducible.
 * @param {string} name
 * @param {{ purl: string }[]} components
 */
export function sbomOf(name, components) {
  const component = { type: 'application', name, version, licenses: [{ expression: 'Apache-2.0' }] };
  const unique = new Map(components.map((each) => [each.purl, { 'bom-ref': each.purl, ...each }]));
  const document = { bomFormat: 'CycloneDX', specVersion: '1.6', version: 1, metadata: { component } };
  return `${JSON.stringify({ ...document, components: [...unique.values()] }, null, 2)}\n`;
}

/** @param {string[]} installed lock file paths to list in addition to the bundled packages */
function npmComponents(installed) {
  const { packages } = read('package-lock.json');
  return [...read('dist', '.packages.json'), ...installed].map((path) => {
    const { version, license, integrity, name = path.split('node_modules/').at(-1) } = packages[path];
    const content = Buffer.from(integrity.replace('sha512-', ''), 'base64').toString('hex');
    return {
      type: 'library',
      name,
      version,
      purl: `pkg:npm/${name.replace('@', '%40')}@${version}`,
      ...(license === undefined ? {} : { licenses: [{ expression: license }] }),
      ...(integrity.startsWith('sha512-') ? { hashes: [{ alg: 'SHA-512', content }] } : {}),
    };
  });
}
