// Gives the transactional machines of one test case a common log. The first machine that meets a
// call runs it, as a leader does, and the other machines apply its changes.
import type { ApplyContext } from '../../contracts/index.ts';
import { msgpack } from '../../formats/index.ts';
import {
  isCall,
  kindOfCall,
  type LoggedChanges,
  type MachineCall,
  MIGRATE,
  RECORDED_CALLS,
  type TransactionalMachine,
} from '../../machines/index.ts';

export class SharedChanges {
  readonly #codec = msgpack<unknown>();
  readonly #logged = new Map<string, Uint8Array>();
  #firstState: readonly Uint8Array[] | undefined;

  /** Returns the first state of the first machine, because `state` need not be deterministic. */
  firstStateOf(machine: TransactionalMachine): readonly Uint8Array[] {
    this.#firstState ??= Array.from(machine.snapshot(), (chunk) => Uint8Array.from(chunk));
    return this.#firstState;
  }

  apply(machine: TransactionalMachine, call: MachineCall, context: ApplyContext): unknown {
    if (!isCall(call) || !RECORDED_CALLS.includes(kindOfCall(call))) {
      return machine.apply(call, context);
    }
    const sent = Buffer.from(this.#codec.encode(call)).toString('base64');
    const key = [
      context.index,
      context.timeMs,
      machine.position?.digest,
      machine.digest(),
      sent,
    ].join();
    const bytes =
      this.#logged.get(key) ?? Uint8Array.from(this.#codec.encode(machine.record(call, context)));
    this.#logged.set(key, bytes);
    return machine.commit(this.#codec.decode(Uint8Array.from(bytes)) as LoggedChanges, context);
  }

  tick(machine: TransactionalMachine, context: ApplyContext): void {
    const { timeMs, wallMs = timeMs } = context;
    const dueMs = machine.nextDeadlineMs(wallMs - timeMs) ?? Number.POSITIVE_INFINITY;
    if (dueMs <= timeMs) this.apply(machine, MIGRATE, context);
  }
}
