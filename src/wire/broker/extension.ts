import { EvenkeelError } from '../../errors.ts';
import { ALL_RESOURCES, MAX_WATCHED_RESOURCES } from '../../protocol/index.ts';
import type { WatchFilter } from '../../watch/index.ts';

/** Resources that a watcher has asked to add to its watch, and whose rows it has not got yet. */
export interface Extension {
  readonly resources: ReadonlySet<string>;
  /** Selects the rows that the watcher lacks. */
  readonly missing: WatchFilter;
  /** The filter of the watch once those rows are sent. */
  readonly extended: WatchFilter;
}

/**
 * Describes the extension of a filter by some resources.
 *
 * @throws EvenkeelError `invalid_argument` unless the filter and `keys` both name single resources, `limit_exceeded` if
 *   they name too many together
 */
export function extensionOf(filter: WatchFilter, keys: readonly string[]): Extension {
  const resources = new Set(keys);
  if (typeof filter.resources !== 'object')
    throw new EvenkeelError(
      'invalid_argument',
      'only a watch that lists its resources by key can be extended',
    );
  if (resources.has(ALL_RESOURCES))
    throw new EvenkeelError(
      'invalid_argument',
      `a watch cannot be extended by ${ALL_RESOURCES}: start a new watch`,
    );
  const all = new Set([...filter.resources, ...resources]);
  if (all.size > MAX_WATCHED_RESOURCES)
    throw new EvenkeelError('limit_exceeded', `a watch has at most ${MAX_WATCHED_RESOURCES} resources`);
  // The watcher already has the rows of the brokers, unless it sees only those of its own resources.
  const hasBrokers = filter.otherWorkers !== false && filter.ownBrokers !== true;
  return {
    resources,
    missing: { ...filter, resources, ...(hasBrokers && { otherBrokers: false }) },
    extended: { ...filter, resources: all },
  };
}
