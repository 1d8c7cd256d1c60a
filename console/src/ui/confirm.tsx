import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { asCallError, type CallError } from '../data/rpc.ts';
import { Store } from '../data/store.ts';
import { Command } from './parts.tsx';
import { commandLine } from './text.ts';

/** What the last action did. The shell shows it for a moment. */
export const outcome = new Store<{ readonly text: string } | null>(null);

/** The write may have reached the log before these. */
const UNCERTAIN = new Set(['disconnected', 'outcome_unknown', 'deadline_exceeded']);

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
  readonly children?: ComponentChildren;
}

/** Asks before an action, and shows its command line. A refusal stays in the dialog. */
export function Confirm({ action, onClose, children }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [isRunning, setRunning] = useState(false);
  const [error, setError] = useState<CallError | null>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const run = (): void => {
    setRunning(true);
    action.run().then(
      () => {
        outcome.set({ text: action.done });
        dialog.current?.close();
      },
      (thrown: unknown) => {
        setError(asCallError(thrown));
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
      {error && (
        <p class="notice bad" role="alert">
          {UNCERTAIN.has(error.code) ? 'It may or may not have taken effect' : 'Nothing was changed'}:{' '}
          {error.message}
        </p>
      )}
      <footer>
        <Command line={commandLine(action.command)} />
        <div class="row">
          <button type="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button type="button" class="primary" disabled={isRunning} onClick={run}>
            {action.title}
          </button>
        </div>
      </footer>
    </dialog>
  );
}
