import { expect, it } from 'vitest';
import { clusterFile, DEFAULT_POLICY } from '../../../../placement/model/index.ts';
import type { WhatIfAction } from '../../../../placement/what-if/index.ts';
import { checkEventLimits } from '../../../../src/cluster-file/index.ts';
import { MAX_BROKERS, MAX_SHARDS } from '../../../../src/command/index.ts';
import { broker, resource } from '../../../support/rows.ts';

const brokers = Array.from({ length: MAX_BROKERS }, (_, i) => broker(`b${i}`));
const resources = [resource('s', MAX_SHARDS - 10)];
const file = clusterFile({ brokers, resources, assignments: [], policy: DEFAULT_POLICY });

function check(...actions: WhatIfAction[]): void {
  const events = actions.map((action) => ({ action, afterMs: null, source: {} }));
  checkEventLimits(file, events, 'e.json');
}

const join: WhatIfAction = { type: 'join', broker: broker('new') };
const create = (shards: number): WhatIfAction => ({ type: 'create', resource: resource('t', shards) });

it('counts the brokers and shards that earlier events have added and removed', () => {
  expect(() => check({ type: 'remove', broker: 'b0' }, join)).not.toThrow();
  expect(() => check({ type: 'remove', broker: 'unknown' }, join)).toThrow(
    /^e\.json\[1\]\.join: \d+ brokers/,
  );
  expect(() => check(create(10))).not.toThrow();
  expect(() => check(create(10), { type: 'delete', resource: 'stream:t' }, create(10))).not.toThrow();
  expect(() => check(create(11))).toThrow(/^e\.json\[0\]\.create: \d+ shards/);
  const grow: WhatIfAction = { type: 'setResource', resource: 'stream:t', patch: { shards: 11 } };
  expect(() => check(create(10), grow)).toThrow(/^e\.json\[1\]\.setResource: \d+ shards/);
});
