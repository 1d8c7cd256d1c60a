import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { connect, session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import icon from '../icon.svg';
import { Command } from '../ui/parts.tsx';

const STARTING = 'This node is starting, and waits for the other nodes. The console opens by itself.';
const NO_ANSWER =
  'The node does not answer. The console keeps trying. A proxy in between must pass WebSockets, and keep the Host header or send it as X-Forwarded-Host.';

/** What the page shows until a node has let it in. */
export function Entrance(): JSX.Element {
  const { link, isStarting, refusal, isTokenOptional } = useStore(session);
  const field = useRef<HTMLInputElement>(null);
  // A browser follows `autofocus` only once, and the form comes back after each refusal.
  useEffect(() => field.current?.focus(), [link, refusal]);
  const signIn = (event: Event & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    connect((new FormData(event.currentTarget).get('token') as string).trim().replace(/^Bearer +/i, ''));
  };
  return (
    <main class="entrance stack">
      <h1 class="brand">
        <img src={icon} alt="" width={28} height={28} />
        evenkeel
      </h1>
      {link === 'needs-token' ? (
        <form class="stack" onSubmit={signIn}>
          <p>
            {isTokenOptional
              ? 'With a token, you act under its name and with its role.'
              : 'This cluster is secured.'}{' '}
            The token stays in this page's memory until you close or reload it.
          </p>
          {refusal !== null && (
            <p class="notice bad" role="alert">
              The token was refused: {refusal}
            </p>
          )}
          <div>
            <label for="token">Token</label>
            <input ref={field} id="token" name="token" type="password" autocomplete="off" required />
          </div>
          <button type="submit" class="primary">
            Sign in
          </button>
          {isTokenOptional && (
            <button type="button" onClick={() => connect(null)}>
              Continue without a token
            </button>
          )}
          <p class="muted">An administrator makes one with:</p>
          <Command line="evenkeel security token create NAME --role view" />
        </form>
      ) : (
        <p class="muted" role="status">
          {link === 'lost' ? (isStarting ? STARTING : NO_ANSWER) : 'Connecting…'}
        </p>
      )}
    </main>
  );
}
