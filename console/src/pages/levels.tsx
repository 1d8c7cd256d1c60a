import type { JSX } from 'preact';
import { hrefWith, replaceSettings, type Route } from '../data/route.ts';
import { CountMap } from '../heat/count-map.tsx';
import { LoadMap } from '../heat/load-map.tsx';
import { Choice, Page, Search } from '../ui/parts.tsx';

const MODES = [
  {
    by: 'leaders',
    text: 'Leaders',
    lead: 'The shards that each broker leads, for every stream, the worst first.',
  },
  {
    by: 'copies',
    text: 'Copies',
    lead: 'The copies that each broker has, for every stream, the worst first.',
  },
  {
    by: 'load',
    text: 'Load',
    lead: 'The load of the shards that each broker leads, the busiest stream first.',
  },
] as const;

export function Levels({ query }: Route): JSX.Element {
  const mode = MODES.find(({ by }) => by === query.get('by')) ?? MODES[0];
  const search = query.get('q') ?? '';
  const options = MODES.map(({ by, text }) => ({ text, href: hrefWith({ by }), isChosen: by === mode.by }));
  return (
    <Page
      title="Levels"
      lead={`${mode.lead} A cell leads to its shards.`}
      aside={
        <>
          <Search label="Search streams" value={search} onSearch={(q) => replaceSettings({ q })} />
          <Choice label="What is counted" options={options} />
        </>
      }
    >
      {mode.by === 'load' ? (
        <LoadMap search={search.trim()} />
      ) : (
        <CountMap key={mode.by} role={mode.by} search={search.trim()} />
      )}
    </Page>
  );
}
