import { defineConfig } from 'vitepress';
import { readers, sitePathOf } from '../pages.mjs';
import { MINI_SEARCH } from '../search.mjs';

const linkOf = (file) => `/${sitePathOf(file).replace(/\.md$/, '')}`;

/** Makes the same anchor of a heading as GitHub and the console do, because alerts and errors link to those. */
const slugify = (heading) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');

/** Each page gets the sidebar of the reader under whose heading it is listed. */
const sidebar = {};
const nav = readers().map(({ title, groups }) => {
  const items = groups.map((group) => ({
    text: group.title,
    items: group.pages.map((page) => ({ text: page.title, link: linkOf(page.file) })),
  }));
  const links = items.flatMap((group) => group.items.map(({ link }) => link));
  for (const link of links) sidebar[`${link}.md`] = items;
  return { text: title, link: links[0] };
});
/** The first readers are those who use evenkeel. The others share one menu. */
const USERS = 4;

export default defineConfig({
  title: 'evenkeel',
  description: 'The manual of evenkeel, a control plane for sharded stream brokers and services.',
  base: process.env.SITE_BASE ?? '/',
  srcDir: '.pages',
  outDir: '../../dist-site',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: {
    anchor: { slugify },
    attrs: { disable: true },
    config(md) {
      // The pages are plain Markdown, so Vue must not take their braces for templates.
      const { code_inline: code } = md.renderer.rules;
      md.renderer.rules.code_inline = (...args) => code(...args).replace('<code', '<code v-pre');
      md.core.ruler.push('checklists', ({ tokens }) => {
        for (const { children } of tokens)
          if (children?.[0]?.type === 'text')
            children[0].content = children[0].content.replace(/^\[ \] /, '☐ ');
      });
    },
  },
  themeConfig: {
    nav: [...nav.slice(0, USERS), { text: 'More', items: nav.slice(USERS) }],
    sidebar,
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch: MINI_SEARCH } },
  },
});
