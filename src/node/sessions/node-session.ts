// A session as its client sees it. It numbers the commands, and knows which of them are settled.
import type {
  Codec,
  Proposed,
  Session,
  SessionOutcome,
  WaitOptions,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { Body, encodeFence, encodeSessionClose, type SessionAnswer } from '../../formats/index.ts';
import type { Requests, Wait } from '../requests/requests.ts';
import { Sequences } from './sequences.ts';
import type { SessionCaller, SessionQuestion } from './session-call.ts';

export interface NodeSessionParts<C, R> {
  /** Checks the options of a call. Throws when they are invalid or the node has ended. */
  readonly checkWait: (call: string, options: WaitOptions | undefined) => Wait;
  readonly requests: Pick<Requests<C, R>, 'encode' | 'inSession' | 'waitFor'>;
  readonly results: Pick<Codec<R>, 'decode'>;
  readonly calls: SessionCaller;
}

export class NodeSession<C, R> implements Session<C, R> {
  readonly id: number;
  readonly #parts: NodeSessionParts<C, R>;
  readonly #sequences = new Sequences();
  #closing: Promise<void> | undefined;
  #isClosed = false;

  constructor(id: number, parts: NodeSessionParts<C, R>) {
    this.id = id;
    this.#parts = parts;
  }

  propose(command: C, options?: WaitOptions): Promise<Proposed<R>> {
    try {
      const wait = this.#check('propose', options);
      const { requests } = this.#parts;
      const encoded = requests.encode(command);
      const sequence = this.#sequences.take();
      const body = requests.inSession(this.#name(sequence), encoded);
      const read = ({ result }: Proposed<unknown>) => this.#proposed(result as SessionAnswer);
      const entry = { kind: 'session-command', body } as const;
      return this.#call({ entry, sequence, read }, wait);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  outcome(sequence: number, options?: WaitOptions): Promise<SessionOutcome<R>> {
    try {
      const wait = this.#check('outcome', options);
      this.#sequences.ask(sequence);
      const body = Body.of(encodeFence(this.#name(sequence)));
      const read = ({ result }: Proposed<unknown>) => this.#outcome(result as SessionAnswer);
      return this.#call({ entry: { kind: 'fence', body }, sequence, read }, wait);
    } catch (error) {
      return Promise.reject(undecided(error, sequence));
    }
  }

  close(options?: WaitOptions): Promise<void> {
    try {
      const wait = this.#parts.checkWait('close', options);
      this.#isClosed = true;
      this.#closing ??= this.#end(wait).catch((error: unknown) => {
        this.#closing = undefined;
        throw error;
      });
      return this.#closing;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** The entry that closes the session must come after all others that a caller waits for. */
  async #end(wait: Wait): Promise<void> {
    const { calls, requests } = this.#parts;
    await requests.waitFor(() => (this.#sequences.hasOpen ? undefined : true), wait);
    const entry = { kind: 'session-close', body: Body.of(encodeSessionClose(this.id)) } as const;
    const nothing = () => undefined;
    await calls.call({ entry, sequence: undefined, read: nothing, onEnd: nothing }, wait);
  }

  #call<T>(
    what: Omit<SessionQuestion<T>, 'onEnd'> & { readonly sequence: number },
    wait: Wait,
  ): Promise<T> {
    const onEnd = (isKnown: boolean) =>
      this.#sequences.end(what.sequence, isKnown ? 'settled' : 'unknown');
    return this.#parts.calls.call({ ...what, onEnd }, wait);
  }

  #name(sequence: number): { session: number; sequence: number; floor: number } {
    return { session: this.id, sequence, floor: this.#sequences.floor };
  }

  #proposed({ index, result, term }: SessionAnswer): Proposed<R> {
    return { result: this.#decode(result ?? new Uint8Array(0)), index, term };
  }

  /** The command was applied, even if its result cannot be decoded. */
  #outcome({ applied, index, result }: SessionAnswer): SessionOutcome<R> {
    if (!applied) return { applied };
    try {
      return { applied, index, ...(result === undefined ? {} : { result: this.#decode(result) }) };
    } catch {
      return { applied, index };
    }
  }

  /** Decodes a copy: a codec may return views of the bytes, which belong to the session table. */
  #decode(result: Uint8Array): R {
    return this.#parts.results.decode(new Uint8Array(result));
  }

  #check(call: string, options: WaitOptions | undefined): Wait {
    const wait = this.#parts.checkWait(call, options);
    if (!this.#isClosed) return wait;
    throw new CoxswainError('ERR_CLOSED', `${call}: the session was closed`, {
      outcome: 'not-applied',
    });
  }
}

/** The question was refused, but the command that it was about may still have been applied. */
function undecided(error: unknown, sequence: number): unknown {
  if (!(error instanceof CoxswainError)) return error;
  const { cause, code, message, retryable } = error;
  return new CoxswainError(code, message, { cause, outcome: 'unknown', retryable, sequence });
}
