import { expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { ClusterState } from '../../../src/state/index.ts';

type Header = ClusterState['header'];

/** Returns another value of the same type. */
function other(value: unknown): unknown {
  if (typeof value === 'number') return value + 1;
  if (typeof value === 'boolean') return !value;
  if (typeof value === 'string') return `${value}x`;
  return Array.isArray(value) ? [...value, {}] : { other: 1 };
}

function hashOf(change: Partial<Header>): string {
  const state = new ClusterState();
  state.loadHeader({ ...state.header, ...change });
  return state.stateHash;
}

it('the state hash changes with every counter of the header and every setting of the policy', () => {
  const header = new ClusterState().header;
  const hashes = new Set([hashOf({})]);
  let expected = 1;
  for (const [key, value] of Object.entries(header)) {
    // The policy is tested field by field below. `hashAt` is not part of the hash.
    if (key === 'policy' || key === 'hashAt') continue;
    hashes.add(hashOf({ [key]: other(value) }));
    expected++;
  }
  for (const [key, value] of Object.entries(DEFAULT_POLICY)) {
    hashes.add(hashOf({ policy: { ...DEFAULT_POLICY, [key]: other(value) } }));
    expected++;
  }
  expect(hashes.size).toBe(expected);
});
