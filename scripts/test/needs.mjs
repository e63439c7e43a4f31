/** Detects whether this machine has what an entry of the manifest needs. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { findChromium } from '../../compat-tests/harness/chromium.ts';

/** @import { Need } from '../../test/manifest.ts' */

/** @param {string} program */
const isInstalled = (program) => spawnSync(program, ['--version']).error === undefined;
const isRoot = () => process.platform === 'linux' && process.getuid?.() === 0;

/** @type {Record<Need, { what: string, isMet: () => boolean }>} */
const NEEDS = {
  java: { what: 'Java and Maven', isMet: () => isInstalled('javac') && isInstalled('mvn') },
  python: { what: 'Python', isMet: () => isInstalled('python3') },
  go: { what: 'Go', isMet: () => isInstalled('go') },
  cc: { what: 'a C compiler', isMet: () => isInstalled('cc') },
  // Root can install it.
  chromium: { what: 'Chromium or Chrome', isMet: () => findChromium() !== undefined || isRoot() },
  micromamba: { what: 'micromamba', isMet: () => isInstalled('micromamba') },
  fuse: { what: 'FUSE', isMet: () => existsSync('/dev/fuse') },
  root: { what: 'root on Linux', isMet: isRoot },
  karapace: { what: 'KARAPACE_PYTHON', isMet: () => process.env.KARAPACE_PYTHON !== undefined },
};

/** @type {Map<Need, boolean>} */
const known = new Map();

/**
 * Returns why a job with these needs cannot run here, or `undefined` if it can.
 * @param {readonly Need[]} needs
 */
export function unmetNeeds(needs) {
  for (const need of needs) if (!known.has(need)) known.set(need, NEEDS[need].isMet());
  const missing = needs.filter((need) => !known.get(need));
  return missing.length === 0 ? undefined : `it needs ${missing.map((need) => NEEDS[need].what).join(', ')}`;
}

/**
 * Whether a run is complete without the job. No package registry has Karapace, so no workflow can install it.
 * @param {readonly Need[]} needs
 */
export function isOptional(needs) {
  return needs.includes('karapace') && unmetNeeds(['karapace']) !== undefined;
}
