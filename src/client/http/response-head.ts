import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';

/** The headers of a response, including those given to `writeHead`, which `getHeader` does not see. */
export class ResponseHead {
  readonly #response: ServerResponse;
  #given: OutgoingHttpHeaders = {};

  /** @param beforeWriting Is called just before the headers are sent, and may still replace them. */
  constructor(response: ServerResponse, beforeWriting: () => void) {
    this.#response = response;
    const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => ServerResponse;
    response.writeHead = (...args: unknown[]): ServerResponse => {
      const last = args.at(-1);
      const hasHeaders = typeof last === 'object' && last !== null && !Array.isArray(last);
      if (hasHeaders) this.#given = last as OutgoingHttpHeaders;
      beforeWriting();
      return writeHead(...(hasHeaders ? args.with(args.length - 1, this.#given) : args));
    };
  }

  /** Returns the value of a header, whose name must be given in lower case. */
  get(name: string): unknown {
    const given = Object.entries(this.#given).find(([each]) => each.toLowerCase() === name);
    return given?.[1] ?? this.#response.getHeader(name);
  }

  /** Replaces the value of a header, whose name must be given in lower case. */
  replace(name: string, value: string): void {
    this.#given = Object.fromEntries(
      Object.entries(this.#given).filter(([each]) => each.toLowerCase() !== name),
    );
    this.#response.setHeader(name, value);
  }
}
