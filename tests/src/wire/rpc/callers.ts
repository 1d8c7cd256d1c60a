import type { Authorization } from '../../../../src/access/index.ts';
import { PrincipalQuota } from '../../../../src/access/quota.ts';
import type { EvenkeelError } from '../../../../src/errors.ts';
import type { Reply } from '../../../../src/wire/rpc/limits/answer-memory.ts';
import { Caller } from '../../../../src/wire/rpc/call.ts';
import type { Client } from '../../../../src/wire/rpc/limits/call-slots.ts';
import type { RpcMethod } from '../../../../src/wire/rpc/method.ts';
import { findMethod } from '../../../../src/wire/rpc/registry.ts';
import { HarnessNode } from '../../../support/fakes/admin-node.ts';
import type { HandState } from '../../../support/fakes/hand-state.ts';
import { openGuard } from '../../../support/fakes/open-guard.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import type { CallOptions } from '../../../../src/wire/rpc/context.ts';

export function parsed<T = Record<string, unknown>>({ pieces }: Reply): T {
  return JSON.parse(pieces.join('')) as T;
}

/** The admin calls of a node in virtual time, without a socket, and a client that is logged in as ann. */
export class Callers {
  readonly clock = new VirtualClock({ thorough: true });
  readonly node = new HarnessNode();
  readonly faults: string[] = [];
  readonly caller: Caller;
  readonly client: Client;
  /** The method and result of each record of the audit log. */
  readonly audited: string[] = [];
  overloads = 0;
  /** Why the credentials of ann are no longer good. */
  lapse: EvenkeelError | null = null;

  /** With a `state`, reads see that one. */
  constructor(state?: HandState) {
    const { node, clock } = this;
    if (state) Object.defineProperties(node, { state: { value: state.view }, feed: { value: state.ring } });
    const onFault = (_error: unknown, where: string): void => void this.faults.push(where);
    this.caller = new Caller({ node, clock, guard: openGuard(node, clock), onFault });
    const authorization: Authorization = {
      principal: { name: 'ann', role: 'admin', tokenId: null, expiresAtMs: null },
      quota: new PrincipalQuota('ann', { clock, perSecond: 1_000_000, onLimit() {} }),
      refusal: () => this.lapse,
      record: ({ method }, result) => void this.audited.push(`${method} ${result}`),
      readBarrier: () => node.readBarrier(),
      mayBeRevoked: () => !node.ready,
      require() {},
      close() {},
    };
    this.client = { authorization, subscriber: null, onOverload: () => void this.overloads++ };
  }

  async call<T = Record<string, unknown>>(
    method: RpcMethod | string,
    params: object = {},
    options: Partial<CallOptions> = {},
  ): Promise<T> {
    const found = typeof method === 'string' ? findMethod(method)! : method;
    const answer = this.caller.call(found, params, { client: this.client, ...options });
    // Its error is thrown below.
    answer.catch(() => {});
    await this.clock.settle();
    const reply = await answer;
    reply.release();
    return parsed<T>(reply);
  }
}
