// Preloaded into a node. On SIGUSR2 it collects garbage and prints the bytes that are still in use.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
let asked = 0;
process.on('SIGUSR2', () => {
  runInNewContext('gc')();
  const { heapUsed, external, rss } = process.memoryUsage();
  console.log(`memory ${++asked} ${heapUsed + external} ${rss}`);
});
