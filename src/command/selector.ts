import type { Resource } from '../../placement/model/index.ts';
import { MAX_SELECTOR_CHARS } from './limits.ts';
import { quote } from './names.ts';
import type { Selection } from './types.ts';

const COMPARISON = /^([^\s=!]+) *(!=|==?) *([^=]*)$/;
const PRESENCE = /^(!?)([^\s=!]+)$/;

type Test = (labels: Resource['labels']) => boolean;

/**
 * Checks a selector such as `team=web,env!=test,backup,!legacy`. An empty one is refused, since it usually
 * comes from an unset variable.
 *
 * @returns What is wrong, or `null`.
 */
export function selectorProblem(selector: string): string | null {
  if (selector.length > MAX_SELECTOR_CHARS) return `a selector has at most ${MAX_SELECTOR_CHARS} characters`;
  const bad = selector.split(',').find((term) => testOf(term) === null);
  return bad === undefined
    ? null
    : `${quote(bad)} is not a valid selector: write key=value, key!=value, key or !key, joined by commas`;
}

/**
 * Returns a function that tests whether a resource meets every term of the selection. An invalid term selects
 * nothing.
 */
export function selects({ kind, selector }: Selection): (resource: Resource) => boolean {
  const tests = selector?.split(',').map(testOf) ?? [];
  return (resource) =>
    (kind === null || resource.kind === kind) && tests.every((test) => test?.(resource.labels) === true);
}

function testOf(term: string): Test | null {
  const [, key, sign, value] = COMPARISON.exec(term.trim()) ?? [];
  if (key !== undefined) return (labels) => (labels[key] === value) === (sign !== '!=');
  const [, not, name] = PRESENCE.exec(term.trim()) ?? [];
  return name === undefined ? null : (labels) => Object.hasOwn(labels, name) === (not === '');
}
