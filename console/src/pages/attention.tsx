import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { Badge, Card, Command, Loaded, Sentence } from '../ui/parts.tsx';
import { counted } from '../ui/text.ts';

type Status = AdminResult<'placement.status'>;
type Check = AdminResult<'cluster.health'>['checks'][number];

/** The failed checks of `cluster health`, and a layout that waits for approval, each with its command and its guide. */
export function Attention({ status }: { readonly status: Status | undefined }): JSX.Element {
  const query = useQuery('cluster.health', {});
  const checks = query.data?.checks ?? [];
  const failed = [...checks.filter(({ ok, unknown }) => !ok && unknown !== true), ...approvalOf(status)];
  const unknown = checks.filter((check) => check.unknown);
  const passed = checks.filter(({ ok }) => ok);
  return (
    <Card title="Needs attention">
      <Loaded query={query}>
        {({ healthy }) => (
          <>
            <ul class="findings">
              {[...failed, ...unknown].map((check) => (
                <Finding key={check.name} check={check} />
              ))}
            </ul>
            <details class="passed">
              <summary>
                {healthy && failed.length === 0 && <Badge tone="good">Nothing</Badge>}{' '}
                {counted(passed.length, 'check passes', 'checks pass')}
              </summary>
              <dl class="facts">
                {passed.map(({ name, detail }) => (
                  <div key={name}>
                    <dt>{name}</dt>
                    <dd>
                      <Sentence text={detail} />
                    </dd>
                  </div>
                ))}
              </dl>
            </details>
          </>
        )}
      </Loaded>
    </Card>
  );
}

function approvalOf(status: Status | undefined): Check[] {
  const count = status?.waiting.find(({ reason }) => reason === 'awaits_approval')?.count;
  if (!status?.layout || count === undefined) return [];
  const waits = `${counted(count, 'move')} of layout ${status.layout.id} ${count === 1 ? 'waits' : 'wait'}`;
  const advice = { severity: 'planned', guide: 'rebalancing', command: 'evenkeel placement plan' } as const;
  return [{ name: 'approval', ok: false, detail: `${waits} for approval`, ...advice }];
}

function Finding({ check }: { readonly check: Check }): JSX.Element {
  const { name, detail, unknown, guide, command } = check;
  return (
    <li>
      <Badge tone={unknown ? 'plain' : 'warn'}>{name}</Badge>
      <p>
        <Sentence text={detail.replace(` (docs/guides/${guide}.md)`, '')} />
      </p>
      <div class="row">
        <Command line={command} />
        <a href={href(`guide/${guide}`)} aria-label={`Guide for ${name}`}>
          Guide
        </a>
      </div>
    </li>
  );
}
