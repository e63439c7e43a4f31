import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { anchorOf } from '../../scripts/common/markdown.mjs';

/** A Markdown file without its code blocks. */
export const proseOf = (file: string): string => readFileSync(file, 'utf8').replaceAll(/^ *```[\s\S]*?^ *```$/gm, '');

function anchorsOf(file: string): string[] {
  const found = proseOf(file).matchAll(/^#+ (.*)|<a id="(.*?)">/gm);
  return Array.from(found, ([, heading, id]) => id ?? anchorOf(heading!));
}

export const isDead = (file: string, anchor: string | undefined): boolean =>
  !existsSync(file) || (anchor !== undefined && !anchorsOf(file).includes(anchor));

/** Lists the relative links of some pages that lead to no file, or to no heading. Throws if the pages have no links. */
export function deadLinks(directory: string, pages: readonly string[]): string[] {
  const links = pages.flatMap((page) => {
    const text = proseOf(join(directory, page)).replaceAll(/`[^`\n]*`/g, '');
    return [...text.matchAll(/\]\(([^)\s#:]*)(?:#([^)\s]*))?\)/g)].map(([link, path, anchor]) => ({
      name: `${page}: ${link.slice(2, -1)}`,
      target: join(directory, path === '' ? page : join(dirname(page), path!)),
      anchor,
    }));
  });
  if (links.length === 0) throw new Error(`no page in ${directory} has a relative link`);

  const byTarget = Map.groupBy(links, ({ target }) => target);
  return [...byTarget].flatMap(([target, toTarget]) => {
    if (!existsSync(target)) return toTarget.map(({ name }) => name);
    const anchors = target.endsWith('.md') ? anchorsOf(target) : [];
    return toTarget.filter(({ anchor }) => anchor !== undefined && !anchors.includes(anchor)).map(({ name }) => name);
  });
}
