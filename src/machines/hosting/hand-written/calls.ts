// The caller's side of a machine that is written by hand, on a member or on a worker.
import type {
  Clock,
  Proposed,
  Proposer,
  ReadOptions,
  WaitOptions,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { isThenable, SendOrder, withDeadline } from '../../../host/index.ts';
import { checkOptions, WAIT } from '../../../lib/check-arguments.ts';
import { AnswerCopier } from '../../../node/index.ts';
import {
  kindOfReply,
  type MachineCall,
  type MachineReply,
  openReply,
  RETURNED,
  valueOfReply,
} from '../../index.ts';
import { CustomProposer } from '../calls/custom-proposer.ts';
import type { ClusterProposer } from '../core/commands.ts';
import { Envelopes, PROPOSE, READ } from './envelopes.ts';
import type { HandWrittenPart } from './hand-written-part.ts';

export interface CallerParts {
  readonly proposer: ClusterProposer;
  readonly clock: Clock;
  /** The timeout of a call that names none. */
  readonly defaultMs?: number | undefined;
}

export type UntypedCalls = Proposer<unknown, unknown, unknown, unknown>;

const DEFAULT_MS = 10_000;

/**
 * The calls are bound, so that `const { propose } = cluster.machines.total` works. A worker has no
 * `local` machine: the member that it calls checks its commands.
 */
export function handWrittenCalls(
  name: string,
  parts: CallerParts,
  local?: Pick<HandWrittenPart, 'check'>,
): UntypedCalls {
  const { propose, read } = new HandWrittenCaller(name, parts, local);
  return { propose, read };
}

class HandWrittenCaller {
  readonly #name: string;
  readonly #parts: CallerParts;
  readonly #target: CustomProposer;
  readonly #local: Pick<HandWrittenPart, 'check'> | undefined;
  readonly #envelopes: Envelopes;
  readonly #order = new SendOrder();
  readonly #copier = new AnswerCopier();

  constructor(name: string, parts: CallerParts, local?: Pick<HandWrittenPart, 'check'>) {
    this.#name = name;
    this.#parts = parts;
    this.#target = new CustomProposer(name, parts.proposer, parts.clock, true);
    this.#local = local;
    this.#envelopes = new Envelopes(name);
  }

  readonly propose = async (command: unknown, wait?: WaitOptions): Promise<Proposed<unknown>> => {
    const subject = `${this.#name}.${PROPOSE}`;
    if (wait !== undefined) checkOptions(subject, wait, WAIT);
    const given = this.#envelopes.command(command);
    const call = this.#local?.check(given) ?? given;
    const { index, result, term } = await (isThenable(call) || this.#mustWait
      ? this.#sendInOrder(subject, call, wait)
      : this.#target.propose(call, wait));
    return { result: this.#envelopes.result(open(subject, result, index)), index, term };
  };

  readonly read = async (query: unknown, options?: ReadOptions): Promise<unknown> => {
    // The proposer copies the query too, but this call may have to wait before it gets there.
    const reply = await this.#target.read([READ, 0, this.#copier.copy(query)], options);
    return open(`${this.#name}.${READ}`, reply);
  };

  get #mustWait(): boolean {
    return this.#order.isBusy || !this.#target.isActive;
  }

  /** Waits for the schema, for the machine to become active, and for all earlier commands. */
  #sendInOrder(
    subject: string,
    checking: MachineCall | PromiseLike<MachineCall>,
    { signal, timeoutMs = this.#parts.defaultMs ?? DEFAULT_MS }: WaitOptions = {},
  ): Promise<Proposed<MachineReply>> {
    const { clock } = this.#parts;
    const dueMs = clock.now() + timeoutMs;
    const refusal = (code: 'ERR_ABORTED' | 'ERR_TIMEOUT', why: string, cause?: unknown) => {
      const details = { outcome: 'not-applied', retryable: true, cause } as const;
      return new CoxswainError(code, `${subject}: ${why}`, details);
    };
    const late = () =>
      refusal('ERR_TIMEOUT', 'the check of this or an earlier command took too long');
    const aborted = (reason: unknown) => refusal('ERR_ABORTED', 'the signal was aborted', reason);
    const checked = Promise.resolve(checking);
    // It is awaited below, unless the call has failed before.
    checked.catch(() => undefined);
    const leftMs = () => Math.max(1, Math.ceil(dueMs - clock.now()));
    const prepare = async (earlier: Promise<unknown>) => {
      if (!this.#target.isActive) await this.#target.awaitMachine({ signal, timeoutMs });
      const deadline = { aborted, clock, late, ms: leftMs(), signal };
      return (await withDeadline(deadline, () => Promise.all([checked, earlier])))[0];
    };
    return this.#order.send(prepare, (call) => {
      return this.#target.propose(call, { signal, timeoutMs: leftMs() });
    });
  }
}

/** Returns the value of a reply, or throws its error. */
function open(subject: string, reply: MachineReply, index?: number): unknown {
  return kindOfReply(reply) === RETURNED ? valueOfReply(reply) : openReply(subject, reply, index);
}
