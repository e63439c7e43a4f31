/**
 * `node scripts/release/audit-node.mjs`: fails if an executable would contain a Node version that is behind the newest
 * release of its line. `npm audit` has no advisories for Node itself.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stop } from '../common/project.mjs';
import { manifest } from './manifest.mjs';
import { releasedTargets, targetNamed, targets } from './targets.mjs';

const { packages } = JSON.parse(readFileSync(join(import.meta.dirname, 'node', 'package-lock.json'), 'utf8'));

// A release reaches the platforms' packages at different times, so any one of them can reveal it.
const releases = Object.values(targets)
  .flatMap(({ node }) => versionsOf(node))
  .filter((version) => /^\d+\.\d+\.\d+$/.test(version))
  .sort(compareVersions);

const outdated = releasedTargets(manifest).flatMap((target) => {
  const pinned = packages[`node_modules/${targetNamed(target).node}`].version;
  const newest = releases.findLast((version) => version.startsWith(`${pinned.split('.')[0]}.`));
  if (newest === undefined) stop(`the registry has no release in the line of Node ${pinned}.`);
  return compareVersions(pinned, newest) < 0 ? [`${target} has Node ${pinned}, but ${newest} is out`] : [];
});
if (outdated.length > 0) {
  stop(`${outdated.join('; ')}. Update scripts/release/node/, or omit the target (CONTRIBUTING.md).`);
}

/**
 * @param {string} name
 * @returns {string[]}
 */
function versionsOf(name) {
  return JSON.parse(execFileSync('npm', ['view', name, 'versions', '--json'], { encoding: 'utf8' }));
}

/**
 * @param {string} a
 * @param {string} b
 */
function compareVersions(a, b) {
  return a.localeCompare(b, 'en', { numeric: true });
}
