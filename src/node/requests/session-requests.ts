// Opens sessions, and begins and ends the calls that are made in them.
import type { Proposed, Session, WaitOptions } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { Body, encodeSessionOpen } from '../../formats/index.ts';
import type { RaftState, Sessions } from '../../raft/index.ts';
import type { CheckedOptions } from '../options/options.ts';
import { NodeSession } from './node-session.ts';
import type { Requests, Wait } from './requests.ts';
import { SessionCall, type SessionQuestion } from './session-call.ts';
import { createRelay, type SessionRelay } from './session-relay.ts';

export interface SessionRequestsParts<C, R> {
  readonly requests: Requests<C, R>;
  readonly options: Pick<CheckedOptions<C, R, never, unknown>, 'codec' | 'sessions'>;
  readonly state: Pick<RaftState, 'options'>;
  readonly sessions: { readonly table: Sessions };
}

type CheckWait = (call: string, options: WaitOptions | undefined) => Wait;

export class SessionRequests<C, R> {
  readonly #parts: SessionRequestsParts<C, R>;
  /** The error with which the node has ended. */
  #ended: CoxswainError | undefined;

  constructor(parts: SessionRequestsParts<C, R>) {
    this.#parts = parts;
  }

  async open(checkWait: CheckWait, wait: Wait): Promise<Session<C, R>> {
    const { options, requests } = this.#parts;
    const id = await this.call(this.#opening(), wait);
    const results = options.codec.result;
    return new NodeSession(id, { checkWait, requests, results, calls: this });
  }

  relay(checkWait: CheckWait, standing: SessionRelay<C, R>['standing']): SessionRelay<C, R> {
    const { options, requests } = this.#parts;
    const parts = { checkWait, requests, results: options.codec.result, calls: this };
    const open = async (wait: WaitOptions) =>
      this.call({ ...this.#opening(), isRelayed: true }, checkWait('open', wait));
    return createRelay(parts, { open, standing }, this.#parts.sessions);
  }

  /** Its answer is the id of the new session. */
  #opening(): SessionQuestion<number> {
    // Another member than the leader sends this as well: the leader puts in limits of its own.
    const body = Body.of(encodeSessionOpen(this.#parts.options.sessions));
    const read = ({ index }: Proposed<unknown>) => index;
    return {
      entry: { kind: 'session-open', body },
      sequence: undefined,
      read,
      onEnd: () => undefined,
    };
  }

  failAll(error: CoxswainError): void {
    this.#ended = error;
    for (const call of this.#parts.requests.unsettled()) {
      if (call instanceof SessionCall) call.end(error);
    }
  }

  /** Asks for an entry of a session until there is an answer. */
  call<T>(what: SessionQuestion<T>, wait: Wait): Promise<T> {
    return new Promise((resolve, reject) => {
      const call = new SessionCall<T>({ resolve, reject, signal: wait.signal }, what, this.#parts);
      // `close` waits for other calls first. If the node ends meanwhile, no turn would end this
      // call.
      if (this.#ended !== undefined) return call.end(this.#ended);
      this.#parts.requests.startDeadline(call, wait);
      call.attempt();
    });
  }
}
