import { expect, it } from 'vitest';
import { Semaphore } from '../../../../../src/platform/semaphore.ts';
import { Ticket } from '../../../../../src/wire/rpc/limits/ticket.ts';

it('a call that has ended is told so at every gate, and keeps no place in it or in its queue', async () => {
  const [gate, inside, waiting] = [new Semaphore(1), new Ticket(), new Ticket()];
  await inside.enter(gate);
  const queued = waiting.enter(gate);
  waiting.leave();
  await expect(queued).rejects.toMatchObject({ code: 'deadline_exceeded' });
  inside.leave();
  await expect(inside.enter(gate)).rejects.toMatchObject({ code: 'deadline_exceeded' });
  await new Ticket().enter(gate);
});
