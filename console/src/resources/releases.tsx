import type { JSX } from 'preact';
import { releaseOf } from '../../../placement/model/index.ts';
import { sum } from '../../../src/platform/sum.ts';
import { countCrashes } from '../../../src/views/crash-counts.ts';
import { isGone, type BrokerItem } from '../brokers/state.ts';
import { useChecks } from '../health/health.ts';
import { Badge, Card } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { compareNames, numberText } from '../ui/text.ts';

interface Props {
  readonly resource: string;
  /** All workers of the service, including those that are gone. */
  readonly workers: readonly BrokerItem[];
  /** By worker: the shards of the service that it owns. */
  readonly owned: ReadonlyMap<string, number>;
}

/** By finding of health, the gravest first. */
const TROUBLES = {
  release_crashing: 'keeps crashing',
  rollout_halted: 'rollout halted',
  requests_fail: 'requests fail',
};

/** How each release of a service fares. */
export function ReleasesCard({ resource, workers, owned }: Props): JSX.Element | null {
  const findings = useChecks().flatMap((check) => check.findings ?? []);
  const troubleOf = (release: string): string | undefined =>
    Object.entries(TROUBLES).find(([wanted]) =>
      findings.some(
        ({ code, fields }) =>
          code === wanted && fields['resource'] === resource && fields['release'] === release,
      ),
    )?.[1];
  const all = (release: string): BrokerItem[] => workers.filter((worker) => releaseOf(worker) === release);
  const running = (release: string): BrokerItem[] => all(release).filter((worker) => !isGone(worker));
  const releases = [...new Set(workers.map(releaseOf))]
    .filter(
      (release) =>
        running(release).length > 0 || troubleOf(release) !== undefined || countCrashes(all(release)) > 0,
    )
    .sort(compareNames);
  if (releases.length === 0) return null;
  const columns: Column<string>[] = [
    { name: 'Release', kind: 'name', cell: (release) => release || 'none named' },
    { name: 'State', cell: (release) => stateOf(troubleOf(release), running(release)) },
    { name: 'Workers', kind: 'number', cell: (release) => numberText(running(release).length) },
    {
      name: 'Shards',
      kind: 'number',
      cell: (release) => numberText(sum(running(release).map(({ id }) => owned.get(id) ?? 0))),
    },
    {
      name: 'Crashes and failures',
      kind: 'number',
      cell: (release) => numberText(countCrashes(all(release))),
    },
    { name: 'Failed requests', kind: 'number', cell: (release) => failedText(running(release)) },
  ];
  const [only, ...others] = new Set(workers.filter((worker) => !isGone(worker)).map(releaseOf));
  const hasReplaced = others.length === 0 && workers.some((worker) => releaseOf(worker) !== only);
  const isFinished = only !== undefined && hasReplaced && troubleOf(only) === undefined;
  return (
    <Card
      title="Releases"
      aside={isFinished && <span class="muted">No deploy is left: all workers run one release.</span>}
    >
      <Table label="List of releases" rows={releases} columns={columns} keyOf={(release) => release} />
    </Card>
  );
}

function stateOf(trouble: string | undefined, workers: readonly BrokerItem[]): JSX.Element {
  if (trouble !== undefined) return <Badge tone="bad">{trouble}</Badge>;
  if (workers.length === 0) return <Badge tone="plain">gone</Badge>;
  return <Badge tone="plain">{workers.some(({ untried }) => untried) ? 'on trial' : 'running'}</Badge>;
}

function failedText(workers: readonly BrokerItem[]): string {
  const requests = workers.flatMap((worker) => worker.requests ?? []);
  const count = sum(requests.map((each) => each.count));
  return count === 0
    ? 'none counted'
    : `${numberText(sum(requests.map(({ failed }) => failed)))} of the last ${numberText(count)}`;
}
