// Reads the manual's structure from docs/README.md, so that the site and the repository have one table of contents.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');
const CONTENTS = 'docs/README.md';

/**
 * Returns a reader for each heading of the table of contents. A reader has groups of pages, one for each list below the heading.
 * @returns {{ title: string, groups: { title: string, pages: { title: string, file: string }[] }[] }[]}
 */
export function readers() {
  const [, ...sections] = readFileSync(join(ROOT, CONTENTS), 'utf8').split(/^## /m);
  return sections.map((section) => {
    const [title, ...paragraphs] = section.trim().split('\n\n');
    const groups = paragraphs.flatMap((paragraph, at) => {
      const links = [...paragraph.matchAll(/^(?:\d+\.|-) \[(.+)\]\((.+)\)$/gm)];
      const lead = paragraphs[at - 1] ?? '';
      const pages = links.map(([, text, path]) => ({ title: text, file: posix.join('docs', path) }));
      return pages.length === 0 ? [] : { title: lead.endsWith(':') ? lead.slice(0, -1) : title, pages };
    });
    return { title, groups };
  });
}

/** Returns the path in the site of a Markdown file of the repository. The manual is at the site's root. */
export function sitePathOf(file) {
  if (file === CONTENTS) return 'index.md';
  return file.startsWith('docs/') ? file.slice('docs/'.length) : `repository/${file}`;
}
