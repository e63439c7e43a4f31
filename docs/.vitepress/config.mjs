/** The VitePress configuration. `scripts/site.mjs` copies this folder next to the collected pages. */
import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitepress';

const { description, repository } = JSON.parse(readFileSync('project.json', 'utf8'));
/** Link previews need absolute URLs. The default is that of `npm run docs:preview`. */
const site = new URL((process.env.SITE_URL ?? 'http://localhost:4173').replace(/\/?$/, '/'));
const base = site.pathname;

export default defineConfig({
  title: 'Samsa',
  description,
  base,
  outDir: 'dist',
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  transformHead: ({ page, title }) => [
    ...Object.entries({
      'og:type': 'website',
      'og:title': title,
      'og:description': description,
      'og:url': site + page.replace(/(?<=^|\/)index\.md$/, '').replace(/\.md$/, '.html'),
      'og:image': `${site}preview.png`,
    }).map(([property, content]) => ['meta', { property, content }]),
    ['meta', { name: 'twitter:card', content: 'summary_large_image' }],
  ],
  // The docs link to a broker on the reader's machine.
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-high-contrast' },
    anchor: { slugify: githubSlug },
    attrs: { disable: true },
    config(markdown) {
      const { fence, code_inline: inlineCode } = markdown.renderer.rules;
      markdown.renderer.rules.fence = (tokens, index, ...rest) =>
        tokens[index].info === 'mermaid'
          ? `<Diagram source="${encodeURIComponent(tokens[index].content)}" />`
          : fence(tokens, index, ...rest);
      // Vue would evaluate `{{ … }}`, which occurs in Helm templates.
      markdown.renderer.rules.code_inline = (...args) => inlineCode(...args).replace('<code', '<code v-pre');
    },
  },
  transformPageData({ relativePath, frontmatter }) {
    if (repository) frontmatter.hero?.actions.push({ text: 'GitHub', link: repository, theme: 'alt' });
    // These pages are not in the sidebar, so VitePress would offer the first page of the site as their next page.
    if (/^(adr|source|reference\/api)\/(?!index\.md)/.test(relativePath)) frontmatter.next = false;
  },
  // The search index is one large chunk, which is loaded on first use.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    logo: { src: '/icon.svg', alt: '' },
    nav: [
      { text: 'Get started', link: '/getting-started/quick-start' },
      { text: 'Guides', link: '/guides/testing/testing' },
      { text: 'Reference', link: '/reference/configuration' },
      { text: 'Changelog', link: '/changelog' },
      ...(repository ? [{ text: 'GitHub', link: repository }] : []),
    ],
    sidebar: sidebarOf(readFileSync('contents.txt', 'utf8')),
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            fuzzy: 0.1,
            // Ranks the guides above the generated references.
            boostDocument: (url) => (/\/reference\/(api|cli|http)\b/.test(url) ? 0.3 : 1),
          },
        },
        _render: (source, page, markdown) =>
          /^(adr|source)\//.test(page.relativePath) ? '' : markdown.render(source, page),
      },
    },
    footer: {
      message:
        'Released under the Apache License 2.0. Apache Kafka is a trademark of the Apache Software Foundation, with which this project has no affiliation.',
    },
  },
});

/** Makes the same anchors as GitHub, so that links work in both places. */
function githubSlug(heading) {
  return heading
    .trim()
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}

/** Converts `docs/README.md`: `##` starts a section, `###` a group within it, and each list item is a page. */
function sidebarOf(contents) {
  const sections = [];
  let items;
  for (const [, level, heading, text, page] of contents.matchAll(/^(###?) (.*)|^- \[(.*?)\]\((.*?)\)/gm)) {
    if (level === undefined) {
      items.push({
        text,
        link: `/${page
          .replace(/^\.\.\//, '')
          .replace(/\.md$/, '')
          .toLowerCase()}`,
      });
      continue;
    }
    items = [];
    if (level === '##') sections.push({ text: heading, items });
    else sections.at(-1).items.push({ text: heading, items });
  }
  const generated = [
    { text: 'TypeScript API', link: '/reference/api/' },
    { text: 'CLI', link: '/reference/cli' },
    { text: 'HTTP API', link: '/reference/http' },
  ];
  sections.find(({ text }) => text === 'Reference').items.unshift(...generated);
  return sections;
}
