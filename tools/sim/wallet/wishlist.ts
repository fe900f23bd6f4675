// A strict machine beside the wallet, whose editions declare more and more without a version.
// Each restart picks an edition, so additions meet rollbacks and alternating leaders.
import { type AnyDefinedMachine, defineMachine, type GivenContext, LargeMap } from 'coxswain';

/** One step, with what it has seen. */
export interface Wish {
  readonly id: string;
  readonly edition: number;
  readonly shop: number;
  readonly item: number;
  /** Its number in the counter that edition 1 adds. */
  readonly ticket: number | undefined;
  /** How many earlier wishes the index of edition 1 has shown for its shop. */
  readonly inShop: number | undefined;
}

export interface WishOrder extends Pick<Wish, 'id' | 'item' | 'shop'> {
  readonly setsTimer: boolean;
}

export interface FinalWishes {
  readonly wishes: readonly Wish[];
  readonly ticketed: readonly string[];
}

interface WishState {
  readonly wishes: LargeMap<Partial<Wish>, string>;
  readonly ticketed: string[];
  tickets: number;
}

/** What the members may log about the wishlist. */
export const EXPECTED_OF_WISHLIST: RegExp =
  /but not declared|cannot be unique yet|'added' is due, but|' (waits for|has not started)/;
export const LAST_EDITION = 2;
export const FIRST_TICKET = 1000;
/** So many rows take several slices to index. */
const FILLER_ROWS = 1200;

export function wishlistOf(edition: number): AnyDefinedMachine {
  const indexes = {
    ...(edition >= 1 && { shop: 'shop' }),
    ...(edition >= 2 && { item: { fields: ['item'], unique: true } }),
  };
  const inShop = ({ wishes }: WishState, equals: number) =>
    [...wishes.range({ index: 'shop', equals })].length;
  const wish = (state: WishState, order: WishOrder, context: GivenContext): Wish => {
    const { id, item, setsTimer, shop } = order;
    const ticket = edition >= 1 ? state.tickets++ : undefined;
    if (edition >= 1) state.ticketed.push(id);
    if (setsTimer) {
      const later = { id: `timer of ${id}`, item: -context.index, shop, setsTimer: false };
      context.after(100 * shop, edition >= 1 ? 'added' : 'first', later);
    }
    const seen = edition >= 1 && shop > 0 ? inShop(state, shop) : undefined;
    const made = { id, edition, shop, item, ticket, inShop: seen };
    state.wishes.set(`w${state.wishes.size}`, made);
    return made;
  };
  const filler = Array.from({ length: FILLER_ROWS }, (_, at) => [`${at}`, {}] as const);
  return defineMachine({
    strict: true,
    state: () => ({
      wishes: new LargeMap(filler, { indexes } as never),
      ...(edition >= 1 && { tickets: FIRST_TICKET, ticketed: [] }),
    }),
    commands: { wish },
    timers: { first: wish, ...(edition >= 1 && { added: wish }) },
    queries: {
      all: ({ ticketed, wishes }: WishState) => ({
        ticketed,
        wishes: [...wishes.values()].slice(FILLER_ROWS),
      }),
    },
  } as never) as AnyDefinedMachine;
}
