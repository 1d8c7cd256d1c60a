import { describe, expect, it } from 'vitest';
import { PlannerLink } from '../../../../src/control/planner/link.ts';
import { HandThread } from './hand-thread.ts';

function linked() {
  const thread = new HandThread();
  const lost: string[] = [];
  const link = new PlannerLink(thread.worker, {
    onAnswer() {},
    onLost: ({ message }) => void lost.push(message),
  });
  return { thread, lost, link, ask: () => link.ask({ call: 'rows', params: { plan: 1, list: 'steps' } }) };
}

describe("the link to a planner's thread", () => {
  it('does not keep the process alive', () => expect(linked().thread.keepsProcessAlive).toBe(false));

  it('gives each call its own answer or error, in whatever order they come', async () => {
    const { thread, ask, lost } = linked();
    const [first, second] = [ask(), ask()];
    thread.answer('two', thread.calls[1]);
    thread.fail('one is broken', thread.calls[0]);
    await expect(first).rejects.toThrow('one is broken');
    expect([await second, lost]).toEqual(['two', []]);
  });

  it('reports the death of the thread once, and rejects open and later calls with its first error', async () => {
    const { thread, ask, lost, link } = linked();
    const open = ask();
    thread.emit('error', 'out of memory');
    thread.emit('exit', 1);
    void link.end(new Error('stopped'));
    for (const call of [open, ask()]) await expect(call).rejects.toThrow('out of memory');
    expect([lost, thread.calls.length]).toEqual([['out of memory'], 1]);
  });

  it('reports a thread that exits without an error', () => {
    const { thread, lost } = linked();
    thread.emit('exit', 0);
    expect(lost).toEqual(["the planner's thread ended with exit code 0"]);
  });

  it('rejects open calls at once when it ends the thread, and does not report that as a death', async () => {
    const { thread, ask, lost, link } = linked();
    const open = ask();
    const ended = link.end(new Error('stopped'));
    await expect(open).rejects.toThrow('stopped');
    thread.exit!();
    await ended;
    expect(lost).toEqual([]);
  });
});
