import { expect, it } from 'vitest';
import { readRequest } from '../../../../src/wire/broker/requests.ts';
import { needOf } from '../../../../src/wire/broker/guarded.ts';

it.each([
  ['register', { clusterId: 'c', broker: { id: 'b2', addresses: {} } }, 'broker:b2'],
  ['lastStart', { broker: 'b2', storeId: 's' }, 'broker:b2'],
  ['watch', { filter: { broker: 'b1' } }, 'broker'],
  ['watch', { filter: { broker: 'b2' } }, 'view'],
  ['watch', {}, 'view'],
  ['heartbeat', { incarnation: 1 }, 'broker'],
])('the request %s %j of broker b1 needs the role %s', (type, fields, need) => {
  expect(needOf(readRequest(type, fields), 'broker:b1')).toBe(need);
});
