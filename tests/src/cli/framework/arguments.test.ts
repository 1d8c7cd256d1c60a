import { describe, expect, it } from 'vitest';
import {
  collectLabels,
  parseCount,
  parseDuration,
  parsePositive,
  parseSince,
  parseTimeout,
  resourceArgument,
} from '../../../../src/cli/framework/arguments.ts';

describe('arguments of the CLI', () => {
  it.each([
    ['500ms', 500],
    ['10s', 10_000],
    ['1.5m', 90_000],
    ['4m20s', 260_000],
    ['7d', 604_800_000],
    ['2H', 7_200_000],
    ['1h 30min', 5_400_000],
    ['10 seconds', 10_000],
    ['1w', 604_800_000],
  ])('%s is %i ms', (text, ms) => {
    expect(parseDuration(text)).toBe(ms);
  });

  it.each(['', '10', '0s', '0.4ms', '-1s', '1M', '1 month', '1,5s', '1e3s', '99999999999999h'])(
    '"%s" is not a duration',
    (text) => {
      expect(() => parseDuration(text)).toThrow('It must be a duration like 500ms, 10s or 5m.');
    },
  );

  it('limits the time of a call to what a node accepts', () => {
    expect(parseTimeout('60s')).toBe(60_000);
    expect(() => parseTimeout('61s')).toThrow('It must be at most 60s.');
  });

  it('counts in whole numbers', () => {
    expect([parseCount('0'), parseCount('12'), parsePositive('1')]).toEqual([0, 12, 1]);
    for (const text of ['', '-1', '1.5', '1e3', '0x10', '9007199254740993']) {
      expect(() => parseCount(text), text).toThrow('It must be a whole number.');
    }
    expect(() => parsePositive('0')).toThrow('It must be 1 or more.');
  });

  it('collects labels, and removes one only where that is allowed', () => {
    const patch = collectLabels(true);
    expect(patch('old-', patch('url=a=b', patch('team=')))).toEqual({ team: '', url: 'a=b', old: null });
    expect(() => collectLabels(false)('old-')).toThrow('It must be key=value.');
    expect(() => patch('-')).toThrow('It must be key=value, or key- to remove it.');
    expect(() => patch('=x')).toThrow('It must be key=value');
  });

  it.each([
    ['a=1,b=2', { a: '1', b: '2' }],
    ['a=1, b=', { a: '1', b: '' }],
    ['a-,b-,c=3', { a: null, b: null, c: '3' }],
    ['note=red, green,team=web', { note: 'red, green', team: 'web' }],
    ['owner=cn=web,ou=shop', { owner: 'cn=web,ou=shop' }],
    ['query=x\\,y=2,path=a\\,b', { query: 'x,y=2', path: 'a\\,b' }],
  ])('--label %s', (text, labels) => {
    expect(collectLabels(true)(text)).toEqual(labels);
  });

  it.each([
    ['2026-03-01', '2026-03-01T00:00:00Z'],
    ['2026-03-01 14:30', '2026-03-01T14:30:00Z'],
    ['2026-03-01T14:30:15.5Z', '2026-03-01T14:30:15.500Z'],
    ['2026-03-01T14:30:00+05:30', '2026-03-01T09:00:00Z'],
    ['2026-03-01 14:30:00 -0800', '2026-03-01T22:30:00Z'],
  ])('--since %s is %s', (text, time) => {
    expect(parseSince(text)).toEqual({ wallMs: Date.parse(time) });
  });

  it.each(['2026-02-30', '2026-13-01', '2026-03-01T25:00', '01/02/2026', '10'])(
    '--since %s is refused',
    (text) => {
      expect(() => parseSince(text)).toThrow('or a date like 2026-03-01');
    },
  );

  it('takes the kind of a resource from the command or from the name', () => {
    expect(resourceArgument('orders', undefined)).toEqual({ kind: 'stream', name: 'orders' });
    expect(resourceArgument('cache:kv', undefined)).toEqual({ kind: 'cache', name: 'kv' });
    expect(resourceArgument('kv', 'cache')).toEqual({ kind: 'cache', name: 'kv' });
    expect(() => resourceArgument('cache:kv', 'stream')).toThrow(
      '"cache:kv" is a cache, but the command is for a stream',
    );
    expect(() => resourceArgument('a//b', 'stream')).toThrow('is not a resource name');
  });
});
