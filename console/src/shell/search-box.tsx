import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { openView, replaceSettings, type Route } from '../data/route.ts';

/** Finds brokers, resources, shards and keys from every view. The key `/` leads here, and Enter opens the first result. */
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
  const openFirst = (event: Event): void => {
    event.preventDefault();
    if (isOpen) document.querySelector<HTMLElement>('main .card a[href]')?.click();
  };
  return (
    <form role="search" onSubmit={openFirst}>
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
