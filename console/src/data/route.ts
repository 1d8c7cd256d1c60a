import { Store } from './store.ts';

/** A view and its settings, as in `#/levels?by=copies`. */
export interface Route {
  readonly page: string;
  /** What follows the page in the path, such as a shard. */
  readonly subject: string;
  readonly query: URLSearchParams;
}

type Settings = Readonly<Record<string, string | readonly string[] | null | undefined>>;

function readRoute(): Route {
  const [, page = '', subject = '', query] = /^#\/?([^/?]*)\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { page: page.toLowerCase(), subject: decoded(subject), query: new URLSearchParams(query) };
}

/** Chat programs and templates encode the `:` and `/` of a shard. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export const route = new Store(readRoute());
addEventListener('hashchange', () => route.set(readRoute()));

/** Returns the address of a view. Empty settings are left out. */
export function href(path: string, settings: Settings = {}): string {
  const pairs = Object.entries(settings).flatMap(([name, values]) =>
    [values ?? []].flat().flatMap((value) => (value === '' ? [] : [[name, value]])),
  );
  const query = new URLSearchParams(pairs).toString().replaceAll('%3A', ':');
  return `#/${path}${query === '' ? '' : `?${query}`}`;
}

/** Returns the address of the present view with some settings changed. */
export function hrefWith(changed: Settings): string {
  const { page, subject, query } = route.value;
  const kept = Object.fromEntries([...query.keys()].map((name) => [name, query.getAll(name)]));
  return href(subject === '' ? page : `${page}/${subject}`, { ...kept, ...changed });
}

/** Opens a view at once. A link opens it only with the next event, too late for the next letter that somebody types. */
export function openView(path: string, settings: Settings): void {
  history.pushState(null, '', href(path, settings));
  route.set(readRoute());
}

/** Changes settings without a new entry in the browser's history, as typing in a search field should. */
export function replaceSettings(changed: Settings): void {
  history.replaceState(history.state, '', hrefWith(changed));
  route.set(readRoute());
}
