import { Server } from 'node:net';
import { expect, it, vi } from 'vitest';
import { choosePorts } from '../../../src/cli/dev/ports.ts';

it('refuses a port that the user may not open, before it is stored with the cluster', async () => {
  // Root may open every port, and so may other users on some systems.
  vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
    process.nextTick(() => this.emit('error', Object.assign(new Error('denied'), { code: 'EACCES' })));
    return this;
  });
  await expect(choosePorts(1, 80, 7401)).rejects.toMatchObject({ code: 'address_in_use' });
  await expect(choosePorts(1, 0, 7401)).rejects.toThrow('found no free port on 127.0.0.1');
});
