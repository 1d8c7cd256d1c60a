import { expect, it } from 'vitest';
import { readLoads } from '../../../../src/kafka/index.ts';

const read = (text: string) => Object.fromEntries(readLoads(text, 'load.csv'));

it.each([
  ['no header', 'a,0,1234.5\na,1,7'],
  ['a header, a byte order mark and CRLF', '\uFEFFTopic,Partition,Bytes in/s\r\na,0,1234.5\r\na,1,7\r\n'],
  ['semicolons and decimal commas', 'sep=;\nThema;Teil;Rate\na;0;1.234,5\na;1;7\n;;\n'],
  ['tabs and spaces between thousands', 'a\t0\t1\u00a0234,5\na\t1\t7'],
  ['quotes and commas between thousands', '"a","0","1,234.5"\n"a", "1", "7"'],
  [
    'a title and more columns in another order',
    'Traffic,,,\n\nrate,broker,partition,topic\n1.2345E+03,9,0,a\n7,9,1.0,a',
  ],
  ['an empty first column and an empty rate', ',a,0,1234.5\n,a,1,7\n,a,2,'],
])('reads a file with %s', (_form, text) => {
  expect(read(text)).toEqual({ 'a-0': 1234.5, 'a-1': 7 });
});

it.each([
  ['', 'has no row with a topic'],
  ['a,0,-5', 'line 1: the rate "-5" must be a number of 0 or more'],
  ['a,0,1\na,1,5 MB', 'line 2: the rate "5 MB" must be a number'],
  ['a,0,1e400', 'use a larger unit'],
  ['a,0,1\na,0,2', 'line 2: a-0 is listed twice'],
  ['a,0,1\na,1,2,5', 'line 2 has too many cells'],
  ['a;0;1,500', 'may be thousands or a fraction'],
  ['a;0;1,5\na;1;2.5', 'has a decimal comma, but 2.5'],
  ['a,0,1\nTotal,,1', 'line 2: "Total" and "" are not a topic and the number of a partition'],
  ['topic,partition,in,out\na,0,1,2', 'unclear which column'],
  ['a,0,1\n"a,1,2', 'is not valid CSV'],
])('refuses %j', (text, message) => {
  expect(() => read(text)).toThrow(message);
});
