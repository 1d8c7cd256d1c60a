import { expect, it } from 'vitest';
import { readRequest } from '../../../../src/wire/broker/requests.ts';
import { requiredRole } from '../../../../src/wire/broker/guarded.ts';
import { ANONYMOUS } from '../../../../src/access/index.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';

const state = new HandState('b1');
state.stream('jobs', 1, { constraints: { brokers: { 'evenkeel/worker/stream:jobs': '1' } } });
state.stream('orders', 1);

it.each([
  ['register', { clusterId: 'c', broker: { id: 'b2', addresses: {} } }, 'broker:b2'],
  ['lastStart', { broker: 'b2', storeId: 's' }, 'broker:b2'],
  ['watch', { filter: { broker: 'b1' } }, 'broker'],
  ['watch', { filter: { broker: 'b2' } }, 'view'],
  ['watch', {}, 'view'],
  ['watch', { filter: { resources: ['stream:jobs'] } }, 'any'],
  ['watch', { filter: { resources: ['stream:jobs', 'stream:orders'] } }, 'view'],
  ['extendWatch', { watchId: 1, resources: ['stream:jobs'] }, 'any'],
  ['extendWatch', { watchId: 1, resources: ['stream:jobs', 'stream:orders'] }, 'view'],
  ['heartbeat', { incarnation: 1 }, 'broker'],
])('the request %s %j of broker b1 needs the role %s', (type, fields, need) => {
  expect(requiredRole(readRequest(type, fields), { ...ANONYMOUS, role: 'broker:b1' }, state.view)).toBe(need);
});
