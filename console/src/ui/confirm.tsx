import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { asCallError } from '../data/rpc.ts';
import { session } from '../data/session.ts';
import { Store, useStore } from '../data/store.ts';
import { Command, Sentence } from './parts.tsx';
import { commandLine } from './text.ts';

/** What the last action did. The shell shows it for a moment. */
export const outcome = new Store<{ readonly text: string } | null>(null);

/** A field that names this form confirms its dialog on Enter. */
export const CONFIRM_FORM = 'confirm';

/** The write may have reached the log before these. */
const UNCERTAIN = new Set(['disconnected', 'outcome_unknown', 'deadline_exceeded', 'internal']);

export interface Action {
  /** Names the dialog and its button, as in `Drain b2`. */
  readonly title: string;
  readonly effect: string;
  /** The arguments of the equal command. */
  readonly command: readonly string[];
  readonly run: () => Promise<unknown>;
  readonly done: string;
}

interface Props {
  readonly action: Action;
  readonly onClose: () => void;
  /** Why the action can no longer be taken as it was offered. */
  readonly obstacle?: string | undefined;
  readonly children?: ComponentChildren;
}

/** Asks before an action, and shows its command line. A refusal stays in the dialog. */
export function Confirm({ action, onClose, obstacle, children }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isRunning, setRunning] = useState(false);
  const [failure, setFailure] = useState<string | null>(null);
  const isStale = useStore(session).staleSinceMs !== null;
  useEffect(() => dialog.current?.showModal(), []);
  const run = (event: Event): void => {
    event.preventDefault();
    setRunning(true);
    setFailure(null);
    action.run().then(
      () => {
        outcome.set({ text: action.done });
        dialog.current?.close();
      },
      (thrown: unknown) => {
        const { code, message } = asCallError(thrown);
        const text = `${UNCERTAIN.has(code) ? 'It may or may not have taken effect' : 'Nothing was changed'}: ${message}`;
        if (dialog.current?.open) setFailure(text);
        else outcome.set({ text: `${action.title} failed. ${text}` });
        setRunning(false);
      },
    );
  };
  return (
    <dialog ref={dialog} aria-labelledby="confirm-title" class={children ? 'wide' : ''} onClose={onClose}>
      <header>
        <h2 id="confirm-title">{action.title}</h2>
        <p class="muted">{action.effect}</p>
      </header>
      {children && <div class="stack">{children}</div>}
      {isStale && (
        <p class="notice warn" role="status">
          The console does not reach a quorum now. Without one, this cannot take effect.
        </p>
      )}
      {obstacle !== undefined && !isRunning && failure === null && (
        <p class="notice warn" role="alert">
          <Sentence text={obstacle} />
        </p>
      )}
      {failure && (
        <p class="notice bad" role="alert">
          {failure}
        </p>
      )}
      <footer>
        <Command line={commandLine(action.command)} />
        <form id={CONFIRM_FORM} class="row" onSubmit={run}>
          <button type="button" onClick={() => dialog.current?.close()}>
            {isRunning ? 'Close' : 'Cancel'}
          </button>
          <button type="submit" class="primary" disabled={isRunning || isStale || obstacle !== undefined}>
            {action.title}
          </button>
        </form>
      </footer>
    </dialog>
  );
}
