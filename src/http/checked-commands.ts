// Proposes a client's commands for machines that are written by hand, once their schemas have
// accepted them.
//
// The problem: a client repeats a command until it has the result, and each attempt is checked
// again. If the schema fills in the time, the session takes the repeat for another command. A
// schema may also refuse the repeat because of what the first attempt did. And later commands could
// overtake one whose schema is asynchronous.
//
// The rules:
// - Before such a refusal is passed on, the member catches up and looks into the session. If an
//   earlier attempt was applied, its result is the answer.
// - While a command of a session is being checked, all later commands of that session wait.
import type { Clock, Proposed, WaitOptions } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { isThenable, SendOrder, withDeadline } from '../host/index.ts';
import { isOutOfOrder } from '../lib/error-helpers.ts';
import type { MachineCall } from '../machines/index.ts';
import type { SequenceName } from '../raft/index.ts';
import type { ServedNode } from './options.ts';

export interface CheckedCommandsParts {
  readonly node: Pick<ServedNode, 'relay'>;
  readonly clock: Clock;
  readonly catchUp: (wait: WaitOptions) => Promise<void>;
}

type Sent = Promise<Proposed<unknown>>;

/** A client may give up an attempt sooner. The check goes on, so that the order is kept. */
const MAX_CHECK_MS = 10_000;

export class CheckedCommands {
  readonly #parts: CheckedCommandsParts;
  /** By session, while some of its commands wait. */
  readonly #orders = new Map<number, SendOrder>();

  constructor(parts: CheckedCommandsParts) {
    this.#parts = parts;
  }

  /** Sends a command that needs no schema after `checking`, and after those before it. */
  inOrder<R>(session: number, send: () => Promise<R>, checking?: Promise<void>): Promise<R> {
    if (checking === undefined && !this.#orders.has(session)) return send();
    return this.#enqueue(session, checking ?? Promise.resolve(), send);
  }

  async propose(
    name: SequenceName,
    machine: string,
    check: () => MachineCall | PromiseLike<MachineCall>,
    wait: WaitOptions,
  ): Sent {
    const { catchUp, clock, node } = this.#parts;
    const send = (call: MachineCall) => {
      return node.relay.propose(name, { type: 'machine', machine, call } as never, wait);
    };
    let isChecked = false;
    try {
      const call = check();
      isChecked = !isThenable(call);
      if (!isThenable(call)) return await this.inOrder(name.session, () => send(call));
      const deadline = { clock, ms: MAX_CHECK_MS, late: () => lateCheck(machine) };
      const checked = withDeadline(deadline, () => call);
      return await this.#enqueue(name.session, checked, (output) => {
        isChecked = true;
        return send(output);
      });
    } catch (error) {
      const { code } = error as CoxswainError;
      const isReused = code === 'ERR_SEQUENCE_REFUSED' && !isOutOfOrder(error as CoxswainError);
      if (isChecked && !isReused) throw error;
      await catchUp(wait);
      const earlier = node.relay.recall(name);
      if (earlier === undefined) throw error;
      return earlier;
    }
  }

  #enqueue<T, R>(session: number, ready: Promise<T>, send: (value: T) => Promise<R>): Promise<R> {
    const order = this.#orders.get(session) ?? new SendOrder();
    this.#orders.set(session, order);
    const prepare = async (earlier: Promise<unknown>) => (await Promise.all([ready, earlier]))[0];
    return order.send(prepare, send).finally(() => {
      if (!order.isBusy && this.#orders.get(session) === order) this.#orders.delete(session);
    });
  }
}

function lateCheck(machine: string): CoxswainError {
  const message = `${machine}.propose: the schema has given no answer in ${MAX_CHECK_MS} ms`;
  return new CoxswainError('ERR_INVALID_INPUT', message, { outcome: 'not-applied' });
}
