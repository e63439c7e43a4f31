/**
 * The docs of the npm package. The pages of a clone link to tests, decision records and other files that the package
 * lacks, and are too many to ship singly. So the package has them in one file, and a README that links to it (ADR 0049).
 */
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { anchorOf, replaceLinks } from '../common/markdown.mjs';
import { root } from '../common/project.mjs';
import { manifest, repositoryUrl } from '../release/manifest.mjs';

const MANUAL = 'MANUAL.md';
const CONTENTS = 'docs/README.md';
const FOR_MAINTAINERS = /^## For maintainers$.*/ms;
const CODE_OR_HEADING = /^ *(`{3,})[\s\S]*?^ *\1$|^#+ (.*)/gm;
const INTRODUCTION = `# Samsa's manual

These are the guides and references of Samsa ${manifest.version}. The package's \`deploy\` folder has the systemd unit, the Prometheus alerts and the Grafana dashboard.
Other paths, such as that of the Helm chart, refer to Samsa's repository, which also has the screenshots.
To find a page that a message names, search this file for its path.

`;
/** The start of the package's README. It also tells that file from the clone's own. */
const MARK =
  '<!-- npm pack has rewritten the links of this file. If it has left them in a clone, run `npm run postpack`. -->\n';

const readme = join(root, 'README.md');
const savedReadme = join(root, '.cache', 'README.md');

/** @param {string} path */
const read = (path) => readFileSync(join(root, path), 'utf8');

/** Writes the manual, and replaces the README, because npm packs that file only from the root. */
export function writePackageDocs() {
  // An earlier `npm pack` may have been interrupted.
  removePackageDocs();
  const docs = packageDocs(repositoryUrl());
  mkdirSync(dirname(savedReadme), { recursive: true });
  copyFileSync(readme, savedReadme);
  for (const [path, text] of Object.entries(docs)) writeFileSync(join(root, path), text);
}

export function removePackageDocs() {
  if (existsSync(savedReadme) && read('README.md').startsWith(MARK)) renameSync(savedReadme, readme);
  rmSync(join(root, MANUAL), { force: true });
}

/**
 * Returns the package's Markdown files by their paths.
 * @param {string | undefined} repository its web address, if it has one
 */
export function packageDocs(repository) {
  const contents = read(CONTENTS).replace(FOR_MAINTAINERS, '');
  const pages = new Map([[CONTENTS, contents.replace(/^.*?(?=^## )/ms, '')]]);
  for (const [, path = ''] of contents.matchAll(/\]\(([^)#:]+\.md)\)/g)) {
    const page = posix.join('docs', path);
    pages.set(page, read(page));
  }

  /** @type {Set<string>} */
  const linkedIds = new Set();
  /** @type {(page: string, text: string, manualPath: string | undefined) => string} */
  const relinked = (page, text, manualPath) =>
    replaceLinks(text, (link) => {
      const path = link.path === '' ? page : posix.join(posix.dirname(page), link.path);
      if (path === page && !pages.has(page)) return link.source;
      if (path === 'README.md' && page !== path) return `[${link.text}](README.md${link.fragment})`;
      if (manualPath === undefined || !pages.has(path)) return outsideLink(link, path, repository);

      const id = idOf(path, link.fragment.slice(1));
      linkedIds.add(id);
      return `[${link.text}](${manualPath}#${id})`;
    });

  // npm's website resolves a README's relative links in the repository, which has no manual.
  const packedReadme = relinked('README.md', read('README.md'), repository === undefined ? MANUAL : undefined);
  const sections = Array.from(pages, ([page, text]) => ({ page, text: relinked(page, text, '') }));
  const manual = sections.map(({ page, text }) => withAnchors(page, text, linkedIds)).join('\n');
  return { 'README.md': MARK + packedReadme, [MANUAL]: INTRODUCTION + manual };
}

/**
 * A link to the repository as it was at this release. Without an address, it names the file and drops an image.
 * @type {(link: import('../common/markdown.mjs').Link, path: string, repository: string | undefined) => string}
 */
function outsideLink({ text, fragment, isImage }, path, repository) {
  if (repository !== undefined) {
    const tag = `v${manifest.version}`;
    return isImage
      ? `![${text}](${repository}/raw/${tag}/${path})`
      : `[${text}](${repository}/blob/${tag}/${path}${fragment})`;
  }
  if (isImage) return '';
  if (path === 'LICENSE' || manifest.files.includes(path)) return `[${text}](${path})`;
  return text.includes(path) ? text : `${text} (\`${path}\`)`;
}

/** @type {(page: string, anchor: string) => string} */
const idOf = (page, anchor) => (anchor === '' ? page : `${page}/${anchor}`);

/**
 * Gives IDs to a page and its linked headings. Their own anchors would clash with those of other pages.
 * @type {(page: string, text: string, linkedIds: Set<string>) => string}
 */
function withAnchors(page, text, linkedIds) {
  /** @param {string} id */
  const tag = (id) => `<a id="${id}"></a>\n\n`;
  const anchored = text.replace(CODE_OR_HEADING, (source, _fence, heading) => {
    if (heading === undefined) return source;
    const id = idOf(page, anchorOf(heading));
    return linkedIds.has(id) ? tag(id) + source : source;
  });
  return tag(page) + anchored;
}
