import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Assignment } from '../../../placement/model/index.ts';
import { parkedText } from '../../../src/views/parked-text.ts';
import { useBrokers } from '../brokers/reads.ts';
import { call, mayOperate, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { Confirm, type Action } from '../ui/confirm.tsx';
import { Card, Command, Sentence, ShardLink } from '../ui/parts.tsx';
import { commandLine, shortName } from '../ui/text.ts';

/** Those of the shards that are parked, each with the reason and a way to resume it. */
export function ParkedShards({
  rows,
}: {
  readonly rows: readonly Pick<Assignment, 'shard' | 'parked'>[];
}): JSX.Element {
  const [asked, setAsked] = useState<string | null>(null);
  const canResume = mayOperate(useStore(session));
  const nowMs = useBrokers().data?.nowMs;
  const items = rows.flatMap(({ shard, parked }) =>
    parked ? { shard, why: parkedText(parked, nowMs ?? parked.atMs) } : [],
  );
  return (
    <>
      {items.length > 0 && (
        <Card title="Parked">
          <div class="body stack">
            {items.map(({ shard, why }) => (
              <div key={shard} class="row">
                <ShardLink shard={shard} />
                <span class="grow">
                  <Sentence text={why} />
                </span>
                {canResume ? (
                  <button type="button" aria-label={resume(shard).title} onClick={() => setAsked(shard)}>
                    Resume
                  </button>
                ) : (
                  <Command line={commandLine(resume(shard).command)} />
                )}
              </div>
            ))}
          </div>
        </Card>
      )}
      {asked !== null && <Confirm action={resume(asked)} onClose={() => setAsked(null)} />}
    </>
  );
}

function resume(shard: string): Action {
  const name = shortName(shard);
  return {
    title: `Resume ${name}`,
    effect: 'A worker gets the shard now. If the shard still crashes it, its other shards fail over too.',
    command: ['shard', 'resume', name],
    run: () => call('shard.resume', { shard }),
    done: `${name} is resumed.`,
  };
}
