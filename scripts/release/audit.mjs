/**
 * `node scripts/run.mjs scripts/release/audit.mjs`: fails if a package that Samsa ships has a known vulnerability.
 * npm cannot tell the bundled libraries from the development tools, so it gets a lock file with only the shipped packages.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { npm, root } from '../common/project.mjs';
import { componentsOfPackage } from './sbom.mjs';

const project = mkdtempSync(join(tmpdir(), 'samsa-audit-'));
process.once('exit', () => rmSync(project, { recursive: true }));

// Each package has an alias, because some are shipped in two versions.
const shipped = componentsOfPackage().map(({ name, version }) => ({ alias: `${name}-${version}`, name, version }));
const dependencies = Object.fromEntries(shipped.map(({ alias, name, version }) => [alias, `npm:${name}@${version}`]));
const packages = Object.fromEntries(shipped.map(({ alias, ...entry }) => [`node_modules/${alias}`, entry]));
writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies }));
writeFileSync(
  join(project, 'package-lock.json'),
  JSON.stringify({ lockfileVersion: 3, packages: { '': { dependencies }, ...packages } }),
);
npm(['audit', '--audit-level=moderate'], project);
// Users see the installed dependencies in their own audits, so even a low severity counts there.
npm(['audit', '--omit=dev'], root);
