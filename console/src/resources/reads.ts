import { lastAnswer } from '../data/last-answers.ts';
import { readOf } from '../data/query.ts';
import type { Resource } from './state.ts';

export const RESOURCES = readOf('resource.list', {});

/** Returns the resources as they were last read, by a view or ahead of one. */
export function knownResources(): readonly Resource[] {
  return lastAnswer(...RESOURCES)?.data.items ?? [];
}
