import { expect, it } from 'vitest';
import { ownerForSuspect } from '../../../placement/service/next-owner.ts';

const hotfix = { id: 'new', untried: true };
const crashed = (times: number) => ({
  id: 'old',
  lifecycle: 'live',
  damping: { untilMs: 1, reason: '' },
  downsAtMs: Array.from({ length: times }, (_, n) => n),
});

it.each([
  { crashes: 3, movesTo: 'new', owner: 'new' },
  { crashes: 3, movesTo: null, owner: 'old' },
  { crashes: 2, movesTo: 'new', owner: 'old' },
])(
  'a suspect that moves to $movesTo goes to the $owner worker after $crashes crashes of the old one',
  ({ crashes, movesTo, owner }) => {
    const row = { leader: 'old', move: movesTo && { to: movesTo } };
    const suspect = { row, suspicion: { crashes, independent: 1 }, isLast: false, dealt: new Map() };
    expect(ownerForSuspect({ shardsOf: () => 0 }, [crashed(crashes), hotfix], suspect)?.id).toBe(owner);
  },
);
