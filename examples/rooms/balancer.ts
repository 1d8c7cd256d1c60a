/**
 * One address for all workers, in place of nginx or a Kubernetes Service. It knows nothing of shards: each connection goes to
 * the next port that accepts it.
 *
 *     node examples/rooms/balancer.ts 8000 8001 8002 8003
 */
import { connect, createServer, type Socket } from 'node:net';

const [own = 8000, ...ports] = process.argv.slice(2).map(Number);
let turn = 0;

function pass(caller: Socket, [port, ...others]: number[]): void {
  if (port === undefined) return void caller.destroy();
  const tryNext = (): void => pass(caller, others);
  const backend = connect(port, '127.0.0.1').once('error', tryNext);
  backend.once('connect', () => {
    backend.off('error', tryNext).on('error', () => caller.destroy());
    if (caller.destroyed) backend.destroy();
    else
      caller
        .on('close', () => backend.destroy())
        .pipe(backend)
        .pipe(caller);
  });
}

createServer((caller) => {
  const first = turn++ % ports.length;
  pass(
    caller.on('error', () => {}),
    [...ports.slice(first), ...ports.slice(0, first)],
  );
}).listen(own, '127.0.0.1', () => console.log(`open http://127.0.0.1:${own}/lobby`));
