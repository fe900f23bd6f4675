// Notes which entries have reached a state machine that stores its state itself. Such a machine
// never sees elections, comparisons or the entries of sessions, so its `lastApplied` may be far
// behind a snapshot although it has every effect of that snapshot.
import type { StateMachine } from '../../contracts/index.ts';

type Feeding<C, R> = Pick<StateMachine<C, R>, 'apply' | 'applyBatch' | 'tick'>;

export class MachineProgress {
  /** No entry after this index has had an effect on the state. */
  lastEffect = 0;

  /** The machine has begun with the state at `index`, or was restored to it. */
  reset(index: number): void {
    this.lastEffect = index;
  }

  /** Returns the same methods, which also note their entries. */
  watch<C, R>({ apply, applyBatch, tick }: Feeding<C, R>, hasTick: boolean): Feeding<C, R> {
    return {
      apply: (command, context) => {
        this.lastEffect = context.index;
        return apply(command, context);
      },
      tick: (context) => {
        if (hasTick) this.lastEffect = context.index;
        return tick?.(context);
      },
      ...(applyBatch && {
        applyBatch: (entries) => {
          this.lastEffect = entries.at(-1)?.context.index ?? this.lastEffect;
          return applyBatch(entries);
        },
      }),
    };
  }
}
