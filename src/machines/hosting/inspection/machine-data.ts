// What an operator can do with the data of one defined machine, on one member.
import { CoxswainError, type ErrorCode } from '../../../errors.ts';
import { andThen, nextTurn } from '../../../host/index.ts';
import type { DataPosition, ServedData } from '../../../http/internal.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import {
  type AnyDefinedMachine,
  checkPatch,
  type DataListPage,
  type ListRequest,
  type MachineContents,
  MachineError,
  MessageStore,
  messagePage,
  numbersIn,
  openReply,
  outboxMessagesOf,
  type PageRequest,
  type PatchOrder,
  type PatchRecord,
  pageOf,
  patchCallOf,
  refusalOf,
  StateExport,
  type StatePage,
  type TransactionalMachine,
  timerPage,
  type ViolatingRow,
  violationPage,
} from '../../index.ts';
import { CustomProposer } from '../calls/custom-proposer.ts';
import { type LookDeps, lookAtMachine } from '../core/look-at-machine.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { Instance } from '../state/capture-state.ts';

export interface MachineDataParts extends LookDeps {
  readonly timeoutMs: number;
  /** Why this member would not log a patch. */
  readonly patchRefusalOf: (supervised: SupervisedMachine) => CoxswainError | undefined;
  readonly definitions: ReadonlyMap<string, AnyDefinedMachine>;
}

/** Each export holds a copy of the state, apart from its `LargeMap`s. */
const MAX_EXPORTS = 2;
/** A turn of the event loop writes this much of an export, and a page this much of the patches. */
const CHUNK_LENGTH = 64 * 1024;
/** A page of violations checks rows for this long. */
const CHECK_MS = 10;

export class MachineData implements ServedData {
  readonly #name: string;
  readonly #parts: MachineDataParts;
  readonly #proposer: CustomProposer;
  #exports = 0;

  constructor(name: string, parts: MachineDataParts) {
    this.#name = name;
    this.#parts = parts;
    this.#proposer = new CustomProposer(name, parts.proposer, parts.clock);
  }

  read(request: PageRequest): Promise<DataPosition & StatePage> {
    return this.#look(({ state }, { measured }) => pageOf(state, request, measured?.wideObjects));
  }

  async timers(request: ListRequest): Promise<DataPosition & DataListPage> {
    const { timers, ...position } = await this.#look(({ timers }) => ({ timers }));
    const steps = timerPage(timers, request, this.#parts.machine.wallOffsetMs);
    return { ...position, ...(await this.#inTurns(steps)) };
  }

  async messages(
    request: ListRequest,
    state: Parameters<ServedData['messages']>[1],
  ): Promise<DataPosition & DataListPage> {
    const { messages, ...position } = await this.#look(({ messages }) => ({ messages }));
    return { ...position, ...(await this.#inTurns(messagePage(messages, request, state))) };
  }

  violations(request: ListRequest): Promise<DataPosition & DataListPage<ViolatingRow>> {
    const { clock } = this.#parts;
    return this.#look(({ state }, { machine }) => {
      const { rules } = machine as Partial<TransactionalMachine>;
      if (rules === undefined || rules.constraints.size === 0) {
        const which = `the active version of the machine '${this.#name}'`;
        throw invalidArgument(`${which} has no constraints on this member`);
      }
      // The time begins once the cursor's row is found, so that every page makes progress.
      let untilMs: number | undefined;
      return violationPage(rules, state, request, () => {
        untilMs ??= clock.now() + CHECK_MS;
        return clock.now() >= untilMs;
      });
    });
  }

  async retry(id: string): Promise<void> {
    if (!(await outboxMessagesOf(this.#proposer).retry(id))) throw refusalOf(id, 'due');
  }

  cancel(id: string): Promise<void> {
    return outboxMessagesOf(this.#proposer).cancel(id);
  }

  patches({ cursor, limit }: ListRequest): Promise<DataPosition & DataListPage<PatchRecord>> {
    return this.#look(({ patches }) => {
      const [first = patches.lastId] = numbersIn(cursor, 1);
      const entries: PatchRecord[] = [];
      let length = 0;
      for (let patch = patches.get(first); patch; patch = patches.get(patch.id - 1)) {
        const isFull = entries.length === limit || length > 8 * CHUNK_LENGTH;
        if (isFull) return { entries, next: String(patch.id) };
        entries.push(patch);
        length += (patch.old?.length ?? 0) + (patch.value?.length ?? 0);
      }
      return { entries, next: undefined };
    });
  }

  async patch(order: PatchOrder): Promise<{ readonly id: number; readonly index: number }> {
    const { patchRefusalOf, timeoutMs } = this.#parts;
    const { call } = await this.#look(async (contents, supervised) => {
      const refusal = patchRefusalOf(supervised);
      if (refusal !== undefined) throw refusal;
      requireComparable(contents.state, order, supervised.measured?.wideObjects);
      const steps = checkPatch(contents, order, () => this.#firstState(contents.version));
      return { call: patchCallOf(await this.#inTurns(steps, true)) };
    });
    const { index, result } = await this.#proposer.propose(call, { timeoutMs });
    try {
      return { id: openReply('patch', result, index) as number, index };
    } catch (error) {
      if (!(error instanceof MachineError)) throw error;
      throw new CoxswainError(error.code as ErrorCode, error.message, { outcome: 'not-applied' });
    }
  }

  async *export(): AsyncGenerator<string, void, undefined> {
    if (this.#exports >= MAX_EXPORTS) {
      const message = `${MAX_EXPORTS} exports of '${this.#name}' are running on this member`;
      throw new CoxswainError('ERR_QUEUE_FULL', message, { retryable: true });
    }
    const view = new StateExport();
    this.#exports++;
    try {
      const { captured, isSound, ...position } = await this.#look(async (contents, supervised) => {
        const { repairs } = supervised;
        const { views } = supervised.meter;
        const captured = this.#inTurns(view.capture(contents, views !== undefined), true);
        if (views === undefined) await captured;
        else views.keepOpen(captured);
        return { captured, isSound: () => supervised.may.answer && supervised.repairs === repairs };
      });
      await captured;
      let chunk = '';
      for (const piece of view.pieces(position, this.#parts.machine.wallOffsetMs)) {
        chunk += piece;
        if (piece !== '' && chunk.length < CHUNK_LENGTH) continue;
        yield chunk;
        chunk = '';
        await this.#nextTurn();
        if (!isSound()) throw differed(this.#name);
      }
      yield chunk;
    } finally {
      this.#exports--;
      view.release();
    }
  }

  /** The state that the definition of this version declares. */
  #firstState(version: number): unknown {
    const machine = this.#parts.definitions.get(this.#name)?.create() as Instance;
    machine.beginAt(version);
    return machine.state;
  }

  #look<T extends object>(
    look: (contents: MachineContents, supervised: SupervisedMachine) => T | Promise<T>,
  ): Promise<DataPosition & T> {
    const machine = this.#name;
    return lookAtMachine(this.#parts, machine, this.#parts.timeoutMs, (supervised) => {
      const { contents } = supervised.machine;
      // `instanceof MachineBase` would make members without machines load that class.
      if (contents === undefined || !(contents.messages instanceof MessageStore)) {
        const why = 'is wrapped, or is from another copy of coxswain';
        throw invalidArgument(`the state of the machine '${machine}' cannot be read: it ${why}`);
      }
      const position = { machine, version: contents.version };
      const found = andThen(look(contents, supervised), (seen) => ({ ...position, ...seen }));
      return found as (DataPosition & T) | Promise<DataPosition & T>;
    });
  }

  /** With `holdsLog`, entries may wait meanwhile, which must not look like a stall. */
  async #inTurns<T>(steps: Generator<undefined, T, undefined>, holdsLog = false): Promise<T> {
    for (;;) {
      const { done, value } = steps.next();
      if (done === true) return value;
      if (holdsLog) this.#parts.machine.progressMs = this.#parts.clock.now();
      await this.#nextTurn();
    }
  }

  #nextTurn(): Promise<void> {
    return nextTurn(this.#parts.clock);
  }
}

/** To compare the old value with a wide object, every member would have to list its keys. */
function requireComparable(
  state: unknown,
  order: PatchOrder,
  wideObjects: ReadonlySet<object> | undefined,
): void {
  if (wideObjects === undefined || 'undo' in order || order.old === undefined) return;
  const { partial } = pageOf(state, { path: order.path, limit: 1 }, wideObjects);
  if (partial === undefined) return;
  const message = `a patch can only replace a value that is shown whole, but ${partial}`;
  throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
}

function differed(name: string): CoxswainError {
  const message = `the machine '${name}' may have diverged on this member; export it again`;
  return new CoxswainError('ERR_DIVERGED', message, { outcome: 'not-applied', retryable: true });
}
