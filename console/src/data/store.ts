import { useEffect, useState } from 'preact/hooks';

/** A value outside the components. Each `set` is a `change` event. */
export class Store<T> extends EventTarget {
  #value: T;

  constructor(value: T) {
    super();
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set(value: T): void {
    this.#value = value;
    this.dispatchEvent(new Event('change'));
  }
}

/** Returns the value of a store, and renders the component again when it changes. */
export function useStore<T>(store: Store<T>): T {
  const [, setSeen] = useState({ value: store.value });
  useEffect(() => {
    const update = (): void =>
      setSeen((seen) => (seen.value === store.value ? seen : { value: store.value }));
    update();
    store.addEventListener('change', update);
    return () => store.removeEventListener('change', update);
  }, [store]);
  return store.value;
}

/** Resolves after `ms`, or earlier at the next change of `store`. */
export function pause(ms: number, store?: Store<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      store?.removeEventListener('change', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    store?.addEventListener('change', end);
  });
}
