import { expect, it } from 'vitest';
import {
  lostAtMs,
  whyLeadsNothing,
  whyNoNewCopies,
  whyNoNewLeaders,
  type Broker,
} from '../../../../placement/model/index.ts';
import { broker } from '../../../support/rows.ts';
import { DOWN, MODE } from '../../support/scene.ts';

it.each<[Partial<Broker>, ...(string | null)[]]>([
  [{}, null, null, null],
  [{ damping: MODE }, null, null, 'damping'],
  [{ cordon: MODE, damping: MODE }, null, 'cordon', 'cordon'],
  [{ maintenance: MODE, cordon: MODE }, 'maintenance', 'maintenance', 'maintenance'],
  [{ disk: 'slow', maintenance: MODE }, 'disk_slow', 'disk_slow', 'disk_slow'],
  [{ disk: 'failed' }, 'disk_failed', 'disk_failed', 'disk_failed'],
  [{ shutdown: 'stopping', disk: 'slow' }, 'stopping', 'stopping', 'stopping'],
])(
  'a broker with %j is barred from leading by %s, from new copies by %s, from new leaderships by %s',
  (fields, ...bars) => {
    const row = broker('b1', fields);
    expect([whyLeadsNothing(row), whyNoNewCopies(row), whyNoNewLeaders(row)]).toEqual(bars);
  },
);

it.each<[Partial<Broker>, number]>([
  [{}, 150],
  [{ lifecycle: 'left' }, 50],
  [{ maintenance: MODE }, Infinity],
  [{ maintenance: MODE, drain: true }, 150],
  [{ maintenance: MODE, lifecycle: 'left', evicted: 'operator' }, 50],
])('the copies of a broker with %j that fell silent at 50 ms are replaced from %d ms on', (fields, atMs) => {
  expect(lostAtMs(broker('b1', { ...DOWN, downSinceMs: 50, ...fields }), { restoreAfterMs: 100 })).toBe(atMs);
});
