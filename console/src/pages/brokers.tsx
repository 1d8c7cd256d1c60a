import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { BrokerButtons, BrokerDialog, type Asked } from '../brokers/actions.tsx';
import { identityColumns, LEASE, measureColumns, shareColumn, speedColumns } from '../brokers/columns.tsx';
import { BROKERS, COPY_TOTALS, fleetNouns, LEADER_TOTALS, useBrokers, useLoads } from '../brokers/reads.ts';
import { nounsOf, searchTexts, troubledFirst, type BrokerItem } from '../brokers/state.ts';
import { both, useQuery } from '../data/query.ts';
import { replaceSettings, type Route } from '../data/route.ts';
import { mayOperate, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Command, Empty, Page, Search } from '../ui/parts.tsx';
import { RoleNote } from '../ui/role-note.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { capitalized, counted, hasText } from '../ui/text.ts';

export const BROKERS_READS = [BROKERS, LEADER_TOTALS, COPY_TOTALS];

export function Brokers({ query }: Route): JSX.Element {
  const search = query.get('q') ?? '';
  const signedIn = useStore(session);
  const fleet = useStore(fleetNouns);
  const brokers = useBrokers();
  const shares = both(useQuery(...LEADER_TOTALS), useQuery(...COPY_TOTALS));
  const loads = useLoads();
  const [asked, setAsked] = useState<Asked | null>(null);
  const actions: Column<BrokerItem> = {
    name: 'Actions',
    cell: (broker) => <BrokerButtons broker={broker} onAsk={setAsked} />,
  };
  return (
    <Page
      title={capitalized(fleet.many)}
      lead={`What each ${fleet.one} has, against its share. Those in trouble come first.`}
      aside={
        <Search label={`Filter ${fleet.many}`} value={search} onSearch={(q) => replaceSettings({ q })} />
      }
    >
      <RoleNote acts={`drain or cordon a ${fleet.one}, or begin its maintenance`} />
      <Loaded query={both(brokers, shares)}>
        {([{ items, nowMs }, [leaders, copies]]) => {
          const found = items.filter((broker) => hasText(searchTexts(broker), search)).sort(troubledFirst);
          const { one, many } = nounsOf(found);
          const hasFollowers = items.some((broker) => broker.copies > broker.leaders);
          const ids = leaders.brokers;
          const columns = [
            ...identityColumns(capitalized(one), items, nowMs),
            shareColumn(one === 'worker' ? 'Shards' : 'Leaders', { ids, row: leaders.total }, (leader) => ({
              leader,
            })),
            ...(hasFollowers
              ? [shareColumn('Copies', { ids: copies.brokers, row: copies.total }, (broker) => ({ broker }))]
              : []),
            ...measureColumns(loads),
            ...speedColumns(found),
            ...(signedIn.identity?.file === null ? [LEASE] : []),
            ...(mayOperate(signedIn) ? [actions] : []),
          ];
          return (
            <Card title={counted(found.length, one)}>
              {found.length > 0 ? (
                <Table
                  label={`List of ${many}`}
                  rows={found}
                  columns={columns}
                  keyOf={({ id }) => id}
                  pageRows={100}
                />
              ) : items.length > 0 ? (
                <Empty title={`No ${fleet.one} matches`}>
                  The filter looks at ids, zones, states and labels.
                </Empty>
              ) : (
                <Empty title="No broker has registered yet">
                  <Command line="evenkeel broker run --help" />
                </Empty>
              )}
            </Card>
          );
        }}
      </Loaded>
      {asked && <BrokerDialog {...asked} onClose={() => setAsked(null)} />}
    </Page>
  );
}
