import type { ComponentChildren, JSX } from 'preact';
import type { Query } from '../data/query.ts';
import { href } from '../data/route.ts';
import { isLimited } from '../data/session.ts';
import { Loading, Sentence } from './parts.tsx';
import { capitalized, timeText } from './text.ts';

const ADVICE: Readonly<Record<string, string>> = {
  disconnected: 'It appears when the node is back. Every other node serves the console too.',
  invalid_argument: 'Check the address.',
  no_leader: 'Only the Raft leader knows this. It appears as soon as there is one.',
};

/** Shows the answer of a read, or that it is loading, or why it failed. An answer that is out of date says so. */
export function Loaded<T>({
  query: { data, error, readAtMs, wasFound },
  children,
}: {
  readonly query: Query<T>;
  readonly children: (data: T) => ComponentChildren;
}): JSX.Element {
  if (data === undefined && error === undefined) return <Loading />;
  if (error?.code === 'not_found')
    return (
      <Absent
        title={wasFound ? 'It has been deleted or renamed' : 'It does not exist'}
        why={error.message.replace(/^no stream /, 'no stream or service ')}
      >
        {wasFound ? '' : 'It may have been deleted, or the name in the address is wrong. '}
        <a href={href('history')}>The history</a> tells what has happened.
      </Absent>
    );
  if (error?.code === 'permission_denied')
    return (
      <Absent
        title="Your credentials do not allow this"
        why={isLimited() ? 'they are limited to some resources' : error.message}
      >
        {isLimited() ? (
          <a href={href('resources')}>See your resources</a>
        ) : (
          'Sign in with a token that has another role.'
        )}
      </Absent>
    );
  // The banner and the mark beside the title tell of a lost connection.
  const shown = data !== undefined && error?.code === 'disconnected' ? undefined : error;
  return (
    <>
      {shown && (
        <p class="notice warn" role="status">
          {data === undefined ? 'Cannot read this' : 'This is out of date'}: {shown.message}.{' '}
          {ADVICE[shown.code] ?? 'The console keeps trying.'}
        </p>
      )}
      {data !== undefined && readAtMs !== undefined && (
        <p class="read-at muted">Last read at {timeText(readAtMs)}.</p>
      )}
      {data !== undefined && children(data)}
    </>
  );
}

function Absent({
  title,
  why,
  children,
}: {
  readonly title: string;
  readonly why: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <div class="empty" role="status">
      <strong>{title}</strong>
      <p>
        <Sentence text={`${capitalized(why)}.`} />
      </p>
      <p>{children}</p>
    </div>
  );
}
