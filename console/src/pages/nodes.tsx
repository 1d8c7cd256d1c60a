import type { JSX } from 'preact';
import { useContext } from 'preact/hooks';
import type { AdminResult } from '../../../src/client/index.ts';
import type { Fact } from '../../../src/health/facts.ts';
import { readOf, useQuery } from '../data/query.ts';
import { Health } from '../health/health.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Badge, Card, Command, Page, Sentence } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { numberText, type Tone } from '../ui/text.ts';

export const CLUSTER_STATUS = readOf('cluster.status', {});

type Member = AdminResult<'cluster.status'>['members'][number];

const COLUMNS: readonly Column<Member>[] = [
  { name: 'Node', cell: ({ id }) => <strong>{id}</strong> },
  {
    name: 'Role',
    cell: (row) => (
      <Badge tone={toneOf(row)}>
        {row.ready || row.role === 'unreachable' ? row.role : `${row.role}, not ready`}
      </Badge>
    ),
  },
  { name: 'Peer address', cell: ({ address }) => address },
  { name: 'Release', cell: ({ version }) => version ?? 'unknown' },
  {
    name: 'Applied',
    kind: 'number',
    cell: ({ appliedIndex }) => (appliedIndex === null ? 'unknown' : numberText(appliedIndex)),
  },
];

function toneOf({ role, ready }: Member): Tone {
  if (role === 'unreachable' || !ready) return 'warn';
  return role === 'leader' ? 'good' : 'plain';
}

export function Nodes(): JSX.Element {
  return (
    <Page
      title="Nodes"
      lead="The control plane. Most of its voters must run."
      aside={<Command line="evenkeel cluster status" />}
    >
      <Quorum />
      <Differences />
    </Page>
  );
}

/** The settings that are not the same on all nodes. */
function Differences(): JSX.Element | null {
  const check = useContext(Health).data?.checks.find(({ name }) => name === 'configuration');
  if (check?.findings === undefined) return null;
  const names = { setting: 'Setting', member: 'Node', value: 'Its value', usual: 'The usual value' };
  return (
    <Card title="Settings that differ">
      <Table
        label="List of settings that differ"
        rows={check.findings}
        columns={Object.entries(names).map(([field, name]): Column<Fact> => ({
          name,
          kind: 'text',
          cell: ({ fields }) => <Sentence text={String(fields[field])} />,
        }))}
      />
    </Card>
  );
}

export function Quorum(): JSX.Element {
  const query = useQuery(...CLUSTER_STATUS);
  return (
    <Card title="Quorum" aside={query.data && <span class="muted">Raft term {query.data.term}</span>}>
      <Loaded query={query}>
        {({ members }) => <Table label="Nodes" rows={members} columns={COLUMNS} />}
      </Loaded>
    </Card>
  );
}
