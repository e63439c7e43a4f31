/** Links and anchors in the project's Markdown files. */

/**
 * A relative link or image. `path` is empty for a link within the page, and `fragment` is empty or starts with `#`.
 * @typedef {{ source: string, text: string, path: string, fragment: string, isImage: boolean }} Link
 */

/** Code is tried first, so that text inside code is not mistaken for a link. */
const CODE_OR_LINK = /^ *(`{3,})[\s\S]*?^ *\1$|`[^`\n]*`|(!?)\[((?:`[^`\n]*`|[^[\]`])*)\]\(([^)\s#:]*)(#[^)\s]*)?\)/gm;

/**
 * Replaces each relative link or image outside code.
 * @param {string} markdown
 * @param {(link: Link) => string} replace
 */
export function replaceLinks(markdown, replace) {
  return markdown.replace(CODE_OR_LINK, (source, _fence, mark, text, path, fragment = '') =>
    path === undefined ? source : replace({ source, text, path, fragment, isImage: mark === '!' }),
  );
}

/**
 * The anchor that GitHub generates for a heading.
 * @param {string} heading
 */
export function anchorOf(heading) {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}
