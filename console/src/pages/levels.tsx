import type { JSX } from 'preact';
import { byFleet } from '../brokers/reads.ts';
import { hrefWith, replaceSettings, type Route } from '../data/route.ts';
import { CountMap, countsRead } from '../heat/count-map.tsx';
import { LoadMap } from '../heat/load-map.tsx';
import { ZonesCard } from '../heat/zones.tsx';
import { Choice, Page, Search } from '../ui/parts.tsx';

const MODES = [
  {
    by: 'leaders',
    text: 'Leaders',
    lead: () =>
      `The shards that each ${byFleet('broker leads', 'worker owns')}, the least balanced resource first.`,
  },
  {
    by: 'copies',
    text: 'Copies',
    lead: () => `The copies that each ${byFleet('broker', 'worker')} has, the least balanced resource first.`,
  },
  {
    by: 'load',
    text: 'Load',
    lead: () =>
      `The load of the shards that each ${byFleet('broker leads', 'worker owns')}, the busiest resource first.`,
  },
] as const;

export const LEVELS_READS = [countsRead('leaders'), countsRead('copies')];

export function Levels({ query }: Route): JSX.Element {
  const mode = MODES.find(({ by }) => by === query.get('by')) ?? MODES[0];
  const search = query.get('q') ?? '';
  const options = MODES.filter(({ by }) => byFleet(true, by !== 'copies')).map(({ by, text }) => ({
    text: by === 'leaders' ? byFleet<string>(text, 'Shards') : text,
    href: hrefWith({ by }),
    isChosen: by === mode.by,
  }));
  return (
    <Page
      title="Balance"
      lead={`${mode.lead()} A cell leads to its shards.`}
      aside={
        <>
          <Search label="Filter resources" value={search} onSearch={(q) => replaceSettings({ q })} />
          <Choice label="What is counted" options={options} />
        </>
      }
    >
      {mode.by === 'load' ? (
        <LoadMap search={search.trim()} />
      ) : (
        <CountMap key={mode.by} role={mode.by} search={search.trim()} />
      )}
      <ZonesCard />
    </Page>
  );
}
