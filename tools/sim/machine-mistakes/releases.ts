// The three releases of a run's machines: the first, the faulty one, and the corrected one.
import {
  type AnyDefinedMachine,
  type CommandContext,
  defineMachine,
  LargeMap,
} from '../../../src/machines/defined/index.ts';
import type { AuthorsPlan } from './plan.ts';

export type Release = 'first' | 'faulty' | 'corrected';

export interface ShopState {
  /** The number of each order that was applied. No mistake leaves one out. */
  readonly orders: number[];
  /** By order: how often its timer has fired. */
  readonly delivered: LargeMap<number>;
  readonly padding: number[];
  points: number;
  lottery: number;
  extras: unknown[];
  rate?: number;
}

/** What differs between the processes that run one release. */
export interface Environment {
  readonly isOdd: boolean;
  /** A number that differs from call to call, and from member to member. */
  readonly own: () => number;
}

type Command = (state: ShopState, order: number, context: CommandContext) => unknown;

class Receipt {
  readonly isPaid = true;
}

/** The machine without a mistake, which must never notice those of the other one. */
export const Ledger: AnyDefinedMachine = defineMachine({
  state: (): number[] => [],
  commands: { book: (booked, id: number) => booked.push(id) },
});

export function shopOf(plan: AuthorsPlan, release: Release, env: Environment): AnyDefinedMachine {
  const { mistake, padding } = plan;
  const has = (name: typeof mistake) => release === 'faulty' && mistake === name;
  const order: Command = (state, id, context) => {
    state.orders.push(id);
    context.after((37 * id) % 400, 'deliver', `${id}`);
    if (has('throws on one member') && env.isOdd) throw new TypeError('no such setting');
    state.lottery = context.random();
    state.points += has('edits a command') ? 10 : (state.rate ?? 1);
    return (release === 'faulty' ? slip(plan, state, env) : undefined) ?? state.points;
  };
  const hasBonus = mistake === 'adds a command' && release !== 'first';
  const migrate = (state: ShopState) => {
    state.points += 1000;
    if (release === 'faulty' && env.isOdd) throw new TypeError('a slip in migrate');
  };
  return defineMachine({
    state: (): ShopState => ({
      orders: [],
      delivered: new LargeMap(),
      padding: Array.from({ length: padding }, (_, at) => at),
      points: 0,
      lottery: 0,
      extras: [],
      ...(has('adds a field') && { rate: 2 }),
    }),
    ...(mistake === 'migrate throws' && release !== 'first' && { version: 2, migrate }),
    commands: {
      order,
      ...(hasBonus && { bonus: order }),
      clear: { whenFull: true, run: (state: ShopState) => state.extras.splice(0).length },
    },
    timers: {
      deliver: ({ delivered }, id: string) => delivered.set(id, (delivered.get(id) ?? 0) + 1),
    },
    queries: {
      points: (state) => {
        if (has('query changes the state')) state.orders.reverse();
        return state.points;
      },
    },
  });
}

/** What the faulty release does at the end of an order. It may return another result. */
function slip({ mistake }: AuthorsPlan, state: ShopState, env: Environment): number | undefined {
  if (mistake === 'reads the clock') state.extras = [env.own()];
  if (mistake === 'reads a setting' && env.isOdd) state.points += 5;
  if (mistake === 'overflows the stack' && env.isOdd && state.orders.length % 5 === 0) {
    throw new RangeError('Maximum call stack size exceeded');
  }
  if (mistake === 'stores an instance') state.extras.push(new Receipt());
  if (mistake === 'grows without end') state.extras.push('x'.repeat(100_000));
  return mistake === 'returns a random number' ? env.own() : undefined;
}
