import { expect, it } from 'vitest';
import { Semaphore } from '../../../../../src/platform/semaphore.ts';
import { Permit } from '../../../../../src/wire/rpc/limits/permit.ts';

it('a call that has ended is told so at every gate, and keeps no place in it or in its queue', async () => {
  const [gate, inside, waiting] = [new Semaphore(1), new Permit(), new Permit()];
  await inside.enter(gate);
  const queued = waiting.enter(gate);
  waiting.leave();
  await expect(queued).rejects.toMatchObject({ code: 'deadline_exceeded' });
  inside.leave();
  await expect(inside.enter(gate)).rejects.toMatchObject({ code: 'deadline_exceeded' });
  await new Permit().enter(gate);
});
