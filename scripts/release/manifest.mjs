/** What `package.json` says about the project. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../common/project.mjs';

export const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** The repository's web address. Outside a workflow, it is unknown until the first `npm version`. */
export function repositoryUrl() {
  const { GITHUB_SERVER_URL, GITHUB_REPOSITORY } = process.env;
  if (GITHUB_SERVER_URL && GITHUB_REPOSITORY) return `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;
  return /https:\/\/.+?(?=(\.git)?$)/.exec(manifest.repository?.url ?? '')?.[0];
}
