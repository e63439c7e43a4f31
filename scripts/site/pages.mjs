/**
 * Turns `docs/` into the pages of the site. The Markdown files use relative links, so that they also work in a clone
 * and on GitHub. Every other file or folder that they link to becomes a page under `source/`.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { root } from '../common/bootstrap.mjs';
import { replaceLinks } from '../common/markdown.mjs';

const IMAGE = /\.(png|svg)$/;
/** @type {Record<string, string>} */
const LANGUAGES = {
  mjs: 'js',
  mts: 'ts',
  service: 'ini',
  mod: 'text',
  sum: 'text',
  LICENSE: 'text',
  tpl: 'text',
  Dockerfile: 'docker',
};
/**
 * If a linked folder has more files than this, they are listed but get no pages of their own, so that the site does not
 * grow into a copy of the repository.
 */
const MAX_LINKED_FILES = 20;
/** Paths that get no page of their own, and the pages to which their links lead. */
const REDIRECTED = new Map([
  ['docs/adr', 'adr/index.md'],
  ['docs/README.md', 'index.md'],
]);

/** Returns `[path in the site, content]` pairs. Throws if a link has no target. */
export function collectPages() {
  const listing = execFileSync('git', ['ls-files', '-coz', '--exclude-standard'], { cwd: root, encoding: 'utf8' });
  const files = new Set(listing.split('\0'));
  // Linked files are added to this set while it is being iterated. That works because a Set's iterator also visits
  // entries added during the iteration.
  const sources = new Set([...files].filter((path) => /^docs\/(?!recipes\/).+\.md$/.test(path)));
  sources.add('CHANGELOG.md').add('CONTRIBUTING.md');
  /** @type {[path: string, content: string | Buffer][]} */
  const pages = [];
  for (const source of sources) {
    if (REDIRECTED.has(source)) continue;
    if (IMAGE.test(source)) {
      pages.push([pageOf(source), readFileSync(posix.join(root, source))]);
      continue;
    }
    const base = files.has(source) ? posix.dirname(source) : source;
    const text = replaceLinks(markdownOf(source, files), (link) => {
      if (link.path === '') return link.source;
      const target = posix.join(base, link.path).replace(/\/$/, '');
      sources.add(target);
      const path = posix.relative(posix.dirname(pageOf(source)), pageOf(target));
      return `${link.isImage ? '!' : ''}[${link.text}](./${path}${link.fragment})`;
    });
    pages.push([pageOf(source), text]);
  }
  return pages;
}

/** @param {string} source */
function pageOf(source) {
  const redirected = REDIRECTED.get(source);
  if (redirected !== undefined) return redirected;
  if (source === 'docs/adr/README.md') return 'adr/index.md';
  if (source === 'CHANGELOG.md' || source === 'CONTRIBUTING.md') return source.toLowerCase();
  if (source.startsWith('docs/') && (source.endsWith('.md') || IMAGE.test(source))) return source.slice('docs/'.length);
  if (IMAGE.test(source)) return `source/${source}`;
  // Replace dots with hyphens, because both static file hosts and VitePress treat dots in a path specially.
  return `source/${source.replace(/\.md$/, '').replaceAll('.', '-')}.md`;
}

/**
 * @param {string} source
 * @param {Set<string>} files
 */
function markdownOf(source, files) {
  if (!files.has(source)) {
    const inside = [...files].filter((path) => path.startsWith(`${source}/`));
    if (inside.length === 0) throw new Error(`the docs link to ${source}, which does not exist`);
    const names = inside.map((path) => path.slice(source.length + 1));
    /** @param {string} name */
    const item = (name) => (names.length > MAX_LINKED_FILES ? `- \`${name}\`` : `- [${name}](${name})`);
    return `# ${source}/\n\n${names.map(item).join('\n')}\n`;
  }
  const text = readFileSync(posix.join(root, source), 'utf8');
  if (source.endsWith('.md')) return text;
  const extension = source.split(/[./]/).at(-1) ?? '';
  return `# ${source}\n\n\`\`\`\`${LANGUAGES[extension] ?? extension}\n${text}\`\`\`\`\n`;
}
