import { EventEmitter } from 'node:events';
import { Server } from 'node:http';
import { Server as TlsServer } from 'node:https';

type Emit = (event: string | symbol, ...args: unknown[]) => boolean;

/**
 * Lets a worker route a request inside the caller's trace.
 *
 * OpenTelemetry and other tracers replace `emit` on the prototype of Node's servers. Their `emit` opens the span of a request,
 * and then calls the listeners. A worker must decide between those two steps: if it passed a request on before the span, the
 * tracer would send the hop as a new trace. So the tracer's `emit` is called on a stand-in for the server, whose only listener
 * is the worker. If the worker then delivers the request, it calls the server's listeners directly, and no second span begins.
 */
export class TracedEmit {
  readonly #server: Server | TlsServer;
  /** The prototype that tracers patch. */
  readonly #prototype: { emit: Emit };
  /** The `emit` of a subclass, or of a library that has wrapped this one server. It must see each delivered request. */
  readonly #custom: Emit | null;

  constructor(server: Server | TlsServer) {
    this.#server = server;
    this.#prototype = (server instanceof Server ? Server.prototype : TlsServer.prototype) as { emit: Emit };
    const { emit } = server as { emit: Emit };
    this.#custom = emit === this.#prototype.emit ? null : emit;
  }

  /** Emits an event as the server would without a worker. */
  emit(event: string | symbol, args: readonly unknown[]): boolean {
    return (this.#custom ?? this.#prototype.emit).call(this.#server, event, ...args);
  }

  /** Calls `route` inside the span of a request or an upgrade. It gets a function that hands the event to the server's listeners. */
  intercept(event: string, args: readonly unknown[], route: (deliver: () => void) => void): void {
    const plain = EventEmitter.prototype as { emit: Emit };
    if (this.#prototype.emit === plain.emit) return route(() => this.emit(event, args));
    // The stand-in inherits the server's properties, but has its own listeners.
    const standIn = Object.create(this.#server) as EventEmitter;
    Reflect.apply(EventEmitter, standIn, []);
    standIn.on(event, () => route(() => (this.#custom ?? plain.emit).call(this.#server, event, ...args)));
    this.#prototype.emit.call(standIn, event, ...args);
  }
}
