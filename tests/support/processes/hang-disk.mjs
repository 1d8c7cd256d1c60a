// Preloaded into a process (NODE_OPTIONS=--import). After SIGUSR2 its disk hangs for good while its timers and sockets go
// on: every thread that Node has for files waits for a writer of the FIFO that TEST_FIFO names.
import { execFileSync } from 'node:child_process';
import { open } from 'node:fs';

process.once('SIGUSR2', () => {
  execFileSync('mkfifo', [process.env.TEST_FIFO]);
  for (let thread = 0; thread < 128; thread++) open(process.env.TEST_FIFO, 'r', () => {});
});
