import type { JSX } from 'preact';
import type { Findings, Plan } from '../../../placement/model/index.ts';
import { riskSentences } from '../../../placement/model/layout/zone-risks.ts';
import { Advice, Badge, Card, ShardLink } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { numberText, shortName, words, type Tone } from '../ui/text.ts';

interface Line {
  readonly kind: string;
  readonly tone: Tone;
  readonly subject: JSX.Element | string;
  readonly detail: string;
}

const SHARD_FINDINGS = [
  { name: 'unplaceable', kind: 'cannot be served', tone: 'bad' },
  { name: 'unspread', kind: 'too few zones', tone: 'warn' },
  { name: 'waiting', kind: 'waits', tone: 'plain' },
] as const;

/** What a layout cannot have and what that costs, then the shards that wait: one line for each cause. */
export function FindingsCard({
  findings,
}: {
  readonly findings: Findings & Pick<Plan, 'zoneRisks'>;
}): JSX.Element | null {
  const lines = [...riskLines(findings), ...conflictLines(findings), ...shardLines(findings)];
  if (lines.length === 0) return null;
  return (
    <Card title="Conflicts and waits">
      <Table
        label="List of conflicts and waits"
        rows={lines}
        pageRows={10}
        isWide
        columns={[
          { name: 'Kind', cell: ({ kind, tone }) => <Badge tone={tone}>{kind}</Badge> },
          { name: 'Concerns', cell: ({ subject }) => subject },
          { name: 'Cause and price', kind: 'text', cell: ({ detail }) => <Advice text={detail} /> },
        ]}
      />
    </Card>
  );
}

function riskLines({ zoneRisks = [] }: Pick<Plan, 'zoneRisks'>): Line[] {
  const subject = `zone ${zoneRisks[0]?.zone}`;
  return riskSentences(zoneRisks).map((detail) => ({ kind: 'less safe', tone: 'warn', subject, detail }));
}

function conflictLines({ conflicts }: Findings): Line[] {
  return conflicts.map((row) => ({
    kind: 'zone' in row ? 'uneven zones' : words(row.rule),
    tone: 'warn',
    subject:
      'zone' in row ? `zone ${row.zone}` : shortName(row.shard ?? row.resource ?? row.broker ?? 'the layout'),
    detail: row.detail,
  }));
}

function shardLines(findings: Findings): Line[] {
  return SHARD_FINDINGS.flatMap(({ name, kind, tone }) => {
    const groups = new Map<string, { readonly shard: string; more: number }>();
    for (const { shard, reason, detail } of findings[name]) {
      // The state of each move says so already.
      if (reason === 'awaits_approval') continue;
      const group = groups.get(detail);
      if (group === undefined) groups.set(detail, { shard, more: 0 });
      else group.more++;
    }
    return [...groups].map(([detail, { shard, more }]) => ({
      kind,
      tone,
      detail,
      subject: (
        <p>
          <ShardLink shard={shard} />
          {more > 0 && ` and ${numberText(more)} more`}
        </p>
      ),
    }));
  });
}
