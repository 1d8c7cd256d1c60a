import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Broker } from '../../../placement/model/index.ts';
import type { AdminResult } from '../../../src/client/index.ts';
import { deadDrainText, modeLines } from '../../../src/views/broker-modes.ts';
import { useQuery } from '../data/query.ts';
import { asCallError, CallError } from '../data/rpc.ts';
import { call } from '../data/session.ts';
import { POLICY } from '../plan/policy.tsx';
import { Confirm, CONFIRM_FORM, type Action } from '../ui/confirm.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { atOnce } from '../what-if/changes.ts';
import { Simulated } from '../what-if/simulated.tsx';
import { isGone, isWorker, stateOf } from './state.ts';

const HOUR_MS = 3_600_000;
/** As `--for` takes them. */
const DURATIONS = {
  '15m': HOUR_MS / 4,
  '1h': HOUR_MS,
  '4h': 4 * HOUR_MS,
  '1d': 24 * HOUR_MS,
  '7d': 168 * HOUR_MS,
};
type Duration = keyof typeof DURATIONS;

/** How long a mode lasts and why, as params and as flags. */
interface Terms {
  readonly params: { readonly forMs: number; readonly reason?: string };
  readonly flags: readonly string[];
}

interface Definition {
  /** The field of the broker that the action sets. */
  readonly sets: 'drain' | 'maintenance' | 'cordon';
  /** Only a mode that ends by itself has one. */
  readonly usualDuration?: Duration;
  readonly action: (id: string, terms: Terms) => Action;
  /** The same as an event of `simulate`. */
  readonly event: (id: string, forMs: number) => object;
}

const VERBS = {
  Drain: {
    sets: 'drain',
    action: (id) => ({
      title: `Drain ${id}`,
      effect:
        'Its leaderships and copies move to brokers that can take them. It gets nothing new, even after it restarts.',
      command: ['broker', 'drain', id],
      run: () => call('broker.drain', { id }),
      done: `${id} is draining.`,
    }),
    event: (id) => ({ drain: id }),
  },
  Undrain: {
    sets: 'drain',
    action: (id) => ({
      title: `Undrain ${id}`,
      effect: 'It gets its share of shards again.',
      command: ['broker', 'undrain', id],
      run: () => call('broker.undrain', { id }),
      done: `The drain of ${id} has ended.`,
    }),
    event: (id) => ({ undrain: id }),
  },
  Maintenance: {
    sets: 'maintenance',
    usualDuration: '1h',
    action: (id, { params, flags }) => ({
      title: `Begin maintenance of ${id}`,
      effect: 'It hands its leaderships over and keeps its copies, even while it is down.',
      command: ['broker', 'maintenance', id, 'on', ...flags],
      run: () => call('broker.maintenance', { id, ...params }),
      done: `${id} is in maintenance.`,
    }),
    event: (id, forMs) => ({ maintenance: { id, forMs } }),
  },
  'End maintenance': {
    sets: 'maintenance',
    action: (id) => ({
      title: `End maintenance of ${id}`,
      effect: 'It gets its leaderships back.',
      command: ['broker', 'maintenance', id, 'off'],
      run: () => call('broker.endMaintenance', { id }),
      done: `The maintenance of ${id} has ended.`,
    }),
    event: (id) => ({ endMaintenance: id }),
  },
  Cordon: {
    sets: 'cordon',
    usualDuration: '7d',
    action: (id, { params, flags }) => ({
      title: `Cordon ${id}`,
      effect: 'It keeps what it has, and gets nothing new.',
      command: ['broker', 'cordon', id, ...flags],
      run: () => call('broker.cordon', { id, ...params }),
      done: `${id} is cordoned.`,
    }),
    event: (id, forMs) => ({ cordon: { id, forMs } }),
  },
  Uncordon: {
    sets: 'cordon',
    action: (id) => ({
      title: `Uncordon ${id}`,
      effect: 'It gets new shards again.',
      command: ['broker', 'uncordon', id],
      run: () => call('broker.uncordon', { id }),
      done: `The cordon of ${id} has ended.`,
    }),
    event: (id) => ({ uncordon: id }),
  },
} satisfies Record<string, Definition>;

type BrokerVerb = keyof typeof VERBS;

function verbsFor({ drain, maintenance, cordon }: Broker): BrokerVerb[] {
  return [
    drain ? 'Undrain' : 'Drain',
    maintenance ? 'End maintenance' : 'Maintenance',
    cordon ? 'Uncordon' : 'Cordon',
  ];
}

/** The action that an operator has chosen, and has yet to confirm. */
export interface Asked {
  /** The broker as the operator has seen it. */
  readonly broker: Broker;
  readonly verb: BrokerVerb;
}

export function BrokerButtons(props: {
  readonly broker: Broker;
  readonly onAsk: (asked: Asked) => void;
}): JSX.Element {
  const { broker, onAsk } = props;
  return (
    <div class="row tight">
      {/* A button that turns into its opposite stays the same element, and so keeps the focus. */}
      {verbsFor(broker).map((verb, place) => (
        <button
          key={place}
          type="button"
          aria-label={`${verb} ${broker.id}`}
          onClick={() => onAsk({ broker, verb })}
        >
          {verb}
        </button>
      ))}
    </div>
  );
}

/** Confirms an action on a broker, with a preview of the moves that follow. */
export function BrokerDialog({
  broker: seen,
  verb,
  onClose,
}: Asked & { readonly onClose: () => void }): JSX.Element {
  const { id } = seen;
  const { sets, usualDuration, action, event }: Definition = VERBS[verb];
  const { data } = useQuery('broker.show', { id });
  const [duration, setDuration] = useState(usualDuration ?? '1h');
  const [reason, setReason] = useState('');
  const forMs = DURATIONS[duration];
  const terms: Terms = {
    params: { forMs, ...(reason !== '' && { reason }) },
    flags: ['--for', duration, ...(reason === '' ? [] : ['--reason', reason])],
  };
  const waits =
    verb === 'Drain' && isGone(data?.broker ?? seen) && !isWorker(seen) && data?.broker.copies !== 0;
  const offered = {
    ...action(id, terms),
    ...(verb === 'End maintenance' &&
      isGone(data?.broker ?? seen) && {
        effect: `${id} does not run, so it gets nothing back yet. Without maintenance, what it has is replaced if it stays away.`,
      }),
    ...(waits && {
      effect: `${deadDrainText(id)}.`,
      done: `The drain of ${id} waits, because ${id} does not run.`,
    }),
  };
  // The page may lag behind, so the action reads the broker once more.
  const run = async (): Promise<unknown> => {
    const obstacle = await call('broker.show', { id }).then(
      (now) => changeOf(seen, now, sets),
      (error: unknown) => asCallError(error).message,
    );
    if (obstacle !== undefined) throw new CallError('refused', obstacle);
    return offered.run();
  };
  return (
    <Confirm action={{ ...offered, run }} obstacle={data && changeOf(seen, data, sets)} onClose={onClose}>
      {usualDuration && (
        <div class="row fields">
          <div>
            <label for="duration">Ends after</label>
            <select
              id="duration"
              value={duration}
              onChange={({ currentTarget }) => setDuration(currentTarget.value as Duration)}
            >
              {Object.keys(DURATIONS).map((text) => (
                <option key={text}>{text}</option>
              ))}
            </select>
          </div>
          <div class="grow">
            <label for="reason">Reason, for other operators</label>
            <input
              id="reason"
              form={CONFIRM_FORM}
              maxLength={256}
              value={reason}
              onInput={({ currentTarget }) => setReason(currentTarget.value)}
            />
          </div>
        </div>
      )}
      {verb === 'Maintenance' && <Obstacles id={id} />}
      {!waits && <Moves event={event(id, forMs)} />}
    </Confirm>
  );
}

/** Says how the field differs from what the operator has seen, if it does. */
function changeOf(
  seen: Broker,
  { broker, nowMs }: AdminResult<'broker.show'>,
  field: Definition['sets'],
): string | undefined {
  if (JSON.stringify(seen[field]) === JSON.stringify(broker[field])) return undefined;
  const now = [`It is ${stateOf(broker).text} now`, ...modeLines(broker, nowMs)].join('. ');
  return `${broker.id} has changed since this dialog opened. ${now}. Close the dialog, and choose again.`;
}

/** A pause only delays the moves of an action, so the preview looks beyond it. */
function Moves({ event }: { readonly event: object }): JSX.Element {
  return (
    <Loaded query={useQuery(...POLICY)}>
      {({ policy: { paused } }) => (
        <>
          {paused && (
            <p class="notice warn">Placement is paused, so these moves start only once it is resumed.</p>
          )}
          <Simulated events={atOnce([...(paused ? [{ setPolicy: { paused: false } }] : []), event])} />
        </>
      )}
    </Loaded>
  );
}

function Obstacles({ id }: { readonly id: string }): JSX.Element {
  const { data } = useQuery('broker.canStop', { id });
  return (
    <>
      {data?.obstacles.map(({ detail }) => (
        <p key={detail} class="notice warn">
          Do not stop {id} yet: {detail}
        </p>
      ))}
    </>
  );
}
