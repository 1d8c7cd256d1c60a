import type { JSX } from 'preact';
import { releaseOf } from '../../../placement/model/index.ts';
import { deployAmong } from '../../../placement/service/index.ts';
import { sum } from '../../../src/platform/sum.ts';
import { isHaltedAmong } from '../../../src/views/deploys.ts';
import { durationText } from '../../../src/views/duration.ts';
import { isGone, type BrokerItem } from '../brokers/state.ts';
import { factsOf } from '../health/concerns.ts';
import { useChecks } from '../health/health.ts';
import { Bar } from '../plan/progress.tsx';
import { Badge, Card, Sentence } from '../ui/parts.tsx';

interface Props {
  readonly resource: string;
  /** All workers of the service, including those that are gone. */
  readonly workers: readonly BrokerItem[];
  readonly nowMs: number | null;
  /** By worker: the shards of the service that it owns. */
  readonly owned: ReadonlyMap<string, number>;
}

/** How far a deploy is, while one is under way or halted. */
export function DeployCard({ resource, workers, nowMs, owned }: Props): JSX.Element | null {
  const halts = factsOf(useChecks(), 'rollout_halted').filter((fact) => fact['resource'] === resource);
  const deploy = nowMs === null ? null : deployAmong(workers, nowMs);
  if (nowMs === null || deploy === null) return null;
  if (isHaltedAmong(workers, deploy.release) || halts.some((fact) => fact['release'] === deploy.release))
    return (
      <Card title="Deploy">
        <p class="body">
          <Badge tone="bad">Halted</Badge> The new release fails where another works, so no further worker of
          it becomes ready. Roll back, or deploy a fix.
        </p>
      </Card>
    );
  const running = workers.filter((worker) => !isGone(worker));
  const arrived = running.filter((worker) => releaseOf(worker) === deploy.release);
  return (
    <Card title="Deploy">
      <div class="body stack">
        <p class="row">
          <Badge tone="info">Under way</Badge>
          <strong>
            <Sentence
              text={deploy.release ? `To release ${deploy.release}` : 'To workers that name no release'}
            />
          </strong>
        </p>
        <Bar label="Workers" done={arrived.length} total={running.length} />
        <Bar
          label="Shards"
          done={sum(arrived.map(({ id }) => owned.get(id) ?? 0))}
          total={sum(owned.values())}
        />
        <p class="muted">
          {`Shards go only to this release, and moves for balance wait. If no worker joins or leaves for ${durationText(deploy.endsAtMs - nowMs)}, the releases share the shards as equals.`}
        </p>
      </div>
    </Card>
  );
}
