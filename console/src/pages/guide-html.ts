import { Marked } from 'marked';
import { href } from '../data/route.ts';
import { CallError } from '../data/rpc.ts';

/** All in this module, so that one request fetches every guide while the node is there. */
const SOURCES = import.meta.glob<string>('../../../docs/guides/*.md', {
  query: '?raw',
  import: 'default',
  eager: true,
});

export interface RenderedGuide {
  readonly title: string;
  /** Made from the package's own files, never from a cluster's data. */
  readonly html: string;
}

export async function renderGuide(name: string): Promise<RenderedGuide> {
  const text = SOURCES[`../../../docs/guides/${name}.md`];
  if (text === undefined) throw new CallError('not_found', 'no guide has this name');
  const [heading = '', ...lines] = text.split('\n');
  const marked = new Marked({
    renderer: {
      heading({ depth, tokens, text: title }) {
        const anchor = title
          .toLowerCase()
          .replaceAll(/[^\w -]/g, '')
          .replaceAll(' ', '-');
        return `<h${depth} id="guide-${anchor}">${this.parser.parseInline(tokens)}</h${depth}>`;
      },
      // Only other guides are here to link to. For any other page, the reader gets its path.
      link({ href: target, tokens }) {
        const [link, guide = name, section] = /^(?:([\w-]+)\.md)?(?:#([\w-]+))?$/.exec(target) ?? [];
        const words = this.parser.parseInline(tokens);
        if (link !== undefined) return `<a href="${href(`guide/${guide}`, { section })}">${words}</a>`;
        const [, page] = /^\.\.\/([\w/-]+\.md)/.exec(target) ?? [];
        return page === undefined ? words : `${words} (<code>docs/${page}</code>)`;
      },
      image: () => '',
    },
  });
  return { title: heading.replace('# ', ''), html: await marked.parse(lines.join('\n')) };
}
