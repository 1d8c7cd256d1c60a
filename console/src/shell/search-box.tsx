import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { openView, replaceSettings, type Route } from '../data/route.ts';
import { bestAnswer } from '../search/answer.ts';

/** Finds brokers, resources, shards and keys from every view. The key `/` leads here, and Enter opens the best answer. */
export function SearchBox({ at }: { readonly at: Route }): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      if (event.key !== '/' || (event.target as Element).closest('input, select, dialog')) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener('keydown', focus);
    return () => removeEventListener('keydown', focus);
  }, []);
  const isOpen = at.page === 'search';
  const openAnswer = (event: Event): void => {
    event.preventDefault();
    const text = input.current?.value ?? '';
    bestAnswer(text).then((address) => {
      // The user may have typed on, or left, while the node answered.
      if (address !== null && input.current?.value === text) location.assign(address);
    }, reportError);
  };
  return (
    <form role="search" onSubmit={openAnswer}>
      <input
        ref={input}
        type="search"
        aria-label="Search for a broker, resource, shard or key"
        placeholder="Search"
        maxLength={512}
        value={isOpen ? (at.query.get('q') ?? '') : ''}
        onInput={({ currentTarget: { value: q } }) =>
          isOpen ? replaceSettings({ q }) : openView('search', { q })
        }
      />
    </form>
  );
}
