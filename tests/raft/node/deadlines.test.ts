import { expect, test } from 'vitest';
import { Deadlines, type Timed } from '../../../raft/node/deadlines.ts';
import { CountedDeadlines } from '../support/counted-deadline.ts';
import { SeededRandom } from '../support/random.ts';

interface Item extends Timed {
  readonly name: number;
}

const item = (name: number, deadlineMs: number): Item => ({
  name,
  deadlineMs,
  sequence: 0,
  hasEnded: false,
});

function namesDue(deadlines: Deadlines<Item>, nowMs: number): number[] {
  const names: number[] = [];
  for (let due = deadlines.takeDue(nowMs); due !== null; due = deadlines.takeDue(nowMs)) names.push(due.name);
  return names;
}

test('items expire in the order of their deadlines, equal ones in the order they were added', () => {
  const deadlines = new Deadlines<Item>();
  [30, 10, 20, 10, Infinity, 30, 10].forEach((deadlineMs, name) => deadlines.add(item(name, deadlineMs)));
  expect(deadlines.nextMs).toBe(10);
  expect(namesDue(deadlines, 9)).toEqual([]);
  expect(namesDue(deadlines, 20)).toEqual([1, 3, 6, 2]);
  expect(deadlines.nextMs).toBe(30);
  expect(namesDue(deadlines, Infinity)).toEqual([0, 5, 4]);
  expect(deadlines.nextMs).toBe(Infinity);
});

test('after any sequence of adds, ends and expiries the heap matches a sorted list', () => {
  for (let seed = 1; seed <= 15; seed++) {
    const random = new SeededRandom(seed);
    const draw = (range: number): number => random.nextUint32() % range;
    const deadlines = new Deadlines<Item>();
    let list: Item[] = [];
    for (let step = 0; step < 300; step++) {
      const kind = draw(8);
      if (kind < 4) {
        const added = item(step, draw(50));
        list.push(added);
        deadlines.add(added);
      } else if (kind < 7 && list.length > 0) {
        const [ended] = list.splice(draw(list.length), 1);
        deadlines.end(ended!);
      } else {
        const nowMs = draw(25);
        const due = list.filter((each) => each.deadlineMs <= nowMs);
        due.sort((a, b) => a.deadlineMs - b.deadlineMs || a.name - b.name);
        list = list.filter((each) => each.deadlineMs > nowMs);
        expect(namesDue(deadlines, nowMs)).toEqual(due.map((each) => each.name));
      }
      expect(deadlines.nextMs).toBe(Math.min(Infinity, ...list.map((each) => each.deadlineMs)));
    }
  }
});

test('an item that ends early is not kept until its deadline', () => {
  const counted = new CountedDeadlines();
  const deadlines = new Deadlines<Item>();
  deadlines.add(item(0, counted.at(1)));
  for (let name = 1; name <= 10_000; name++) {
    const passing = item(name, counted.at(1_000_000));
    deadlines.add(passing);
    deadlines.end(passing);
  }
  expect(counted.during(() => namesDue(deadlines, 1))).toBeLessThan(10);
  expect(counted.during(() => namesDue(deadlines, 1_000_000))).toBe(0);
});

test('many items that end early cost little each, also after the heap has dropped some', () => {
  const counted = new CountedDeadlines();
  const deadlines = new Deadlines<Item>();
  const waiting = Array.from({ length: 10_000 }, (_, name) => item(name, counted.at(1_000)));
  for (const each of waiting) deadlines.add(each);
  for (const each of waiting.splice(0, 6_000)) deadlines.end(each);
  const ending = waiting.splice(0, 100);
  expect(counted.during(() => ending.forEach((each) => deadlines.end(each)))).toBe(0);
});
