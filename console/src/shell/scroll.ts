// A new view opens at its top, and Back returns to where the reader was.
import { useEffect } from 'preact/hooks';
import type { Route } from '../data/route.ts';

/** How long a view may take to grow tall enough for the position. */
const PATIENCE_MS = 3_000;

/** By entry of the browser's history. The browser cannot do this itself, because a view is empty until it has its data. */
const positions = new Map<string, number>();

function entryId(): string {
  if (typeof history.state !== 'string') history.replaceState(String(Math.random()), '');
  return history.state as string;
}

export function useScrollMemory({ page, subject }: Route): void {
  useEffect(() => {
    history.scrollRestoration = 'manual';
    const topPx = positions.get(entryId()) ?? 0;
    let isRestoring = true;
    const finish = (): void => {
      isRestoring = false;
      growth.disconnect();
    };
    const growth = new ResizeObserver(() => {
      scrollTo(0, topPx);
      if (scrollY >= topPx - 1) finish();
    });
    growth.observe(document.body);
    const timer = setTimeout(finish, PATIENCE_MS);
    // The page shrinks and scrolls once the next view has taken its place, and that must not count.
    const [place] = location.hash.split('?');
    const note = (): void => {
      if (!isRestoring && location.hash.split('?')[0] === place) positions.set(entryId(), scrollY);
    };
    addEventListener('scroll', note);
    return () => {
      finish();
      clearTimeout(timer);
      removeEventListener('scroll', note);
    };
  }, [page, subject]);
}
