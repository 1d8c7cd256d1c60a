import type { JSX } from 'preact';
import { policyFields, shownPolicy, type Policy } from '../../../placement/model/policy.ts';
import { durationText } from '../../../src/views/duration.ts';
import { readOf, useQuery } from '../data/query.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Command, Prose } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';

export const POLICY = readOf('placement.policy.get', {});

/** The settings by which the planner decides, folded away. */
export function PolicyCard(): JSX.Element {
  return (
    <Card title="Policy" aside={<Command line="evenkeel placement policy" />}>
      <Loaded query={useQuery(...POLICY)}>
        {(answer) => (
          <details class="folded">
            <summary>The settings by which the planner decides</summary>
            <Table
              label="List of settings"
              rows={Object.entries(shownPolicy(answer))}
              columns={[
                { name: 'Setting', kind: 'name', cell: ([key]) => <strong>{key}</strong> },
                { name: 'Value', cell: ([key, value]) => valueText(key, value) },
                {
                  name: 'Meaning',
                  kind: 'text',
                  cell: ([key]) => <Prose text={policyFields[key as keyof Policy].meaning} />,
                },
              ]}
            />
          </details>
        )}
      </Loaded>
    </Card>
  );
}

function valueText(key: string, value: unknown): string {
  if (typeof value === 'number' && key.endsWith('Ms')) return durationText(value);
  return [value ?? []].flat().map(String).join(', ') || 'none';
}
