import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Query } from '../data/query.ts';
import type { Route } from '../data/route.ts';
import { asCallError } from '../data/rpc.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Empty, Page } from '../ui/parts.tsx';
import type { RenderedGuide } from './guide-html.ts';

/** Shows a guide of the manual. The guides are built into the console, so they match the node and need no network. */
export function Guide({ subject, query }: Route): JSX.Element {
  const [guide, setGuide] = useState<Query<RenderedGuide>>({});
  useEffect(() => {
    import('./guide-html.ts')
      .then(({ renderGuide }) => renderGuide(subject))
      .then(
        (data) => setGuide({ data }),
        (error: unknown) => setGuide({ error: asCallError(error) }),
      );
  }, [subject]);
  const section = query.get('section');
  useEffect(() => document.getElementById(`guide-${section}`)?.scrollIntoView(), [guide, section]);
  return (
    <Page title={guide.data?.title ?? 'Guide'} lead={`docs/guides/${subject}.md`}>
      {guide.error && guide.error.code !== 'not_found' ? (
        <Empty title="The guide could not be loaded">
          It comes from the node that serves this page. Reload once that is back, or open another node.
        </Empty>
      ) : (
        <Loaded query={guide}>
          {({ html }) => <article class="card guide" dangerouslySetInnerHTML={{ __html: html }} />}
        </Loaded>
      )}
    </Page>
  );
}
