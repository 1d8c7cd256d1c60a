// Copies the manual into `.pages/`, from which VitePress builds the site. It follows the links from the table of contents, and
// makes a page of each example or other file that the manual links to, so that the site needs no other host.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, extname, join, posix } from 'node:path';
import { ROOT, sitePathOf } from './pages.mjs';

const PAGES = join(import.meta.dirname, '.pages');
const IMAGE = /\.(?:png|svg)$/;
const LANGUAGES = {
  '.mjs': 'js',
  '.env': 'ini',
  '.service': 'ini',
  '.txt': 'text',
  '.csv': 'text',
  '': 'text',
};
/** A code block, which is left as it is, or the path and anchor of a link within the repository. */
const BLOCK_OR_LINK = /^ *```[^]*?^ *```$|\]\(([^):#\s]+)(#[^)]+)?\)/gm;

const files = new Set(['docs/README.md']);
const pageOf = (file) => sitePathOf(file.endsWith('.md') || IMAGE.test(file) ? file : `${file}.md`);

/** Returns the Markdown that shows a file or a folder of the repository. */
function markdownOf(file) {
  const path = join(ROOT, file);
  if (file.endsWith('.md')) return readFileSync(path, 'utf8');
  const head = `---\nsearch: false\n---\n\n# ${file}\n\n`;
  if (statSync(path).isDirectory())
    return (
      head +
      readdirSync(path)
        .map((name) => `- [${name}](${posix.basename(file)}/${name})\n`)
        .join('')
    );
  const fence = '`'.repeat(4);
  return `${head}${fence}${LANGUAGES[extname(file)] ?? extname(file).slice(1)}\n${readFileSync(path, 'utf8')}${fence}\n`;
}

function withSiteLinks(file, markdown) {
  return markdown.replaceAll(BLOCK_OR_LINK, (whole, path, anchor = '') => {
    if (path === undefined) return whole;
    const target = posix.join(posix.dirname(file), path).replace(/\/$/, '');
    if (!existsSync(join(ROOT, target))) throw new Error(`${file} has a dead link to ${path}`);
    files.add(target);
    return `](./${posix.relative(posix.dirname(pageOf(file)), pageOf(target))}${anchor})`;
  });
}

rmSync(PAGES, { recursive: true, force: true });
// A Set also visits the files that are added to it meanwhile.
for (const file of files) {
  const page = join(PAGES, pageOf(file));
  mkdirSync(dirname(page), { recursive: true });
  if (IMAGE.test(file)) copyFileSync(join(ROOT, file), page);
  else writeFileSync(page, withSiteLinks(file, markdownOf(file)));
}
