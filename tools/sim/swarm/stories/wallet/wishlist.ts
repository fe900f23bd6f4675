// A machine beside the wallet, whose editions declare more and more without a version.
// They also edit an index, drop one, and give a field a default.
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
  /** How many earlier wishes the index that each edition edits has shown in its group. */
  readonly inGroup: number;
  /** The weight of the row before. Edition 1 adds that field, with a default. */
  readonly lastWeight: number | undefined;
  /** How many rows the index of edition 2 has shown with the default weight. */
  readonly light: number | undefined;
}

export interface WishOrder extends Pick<Wish, 'id' | 'item' | 'shop'> {
  readonly setsTimer: boolean;
}

export interface FinalWishes {
  readonly wishes: readonly Wish[];
  readonly ticketed: readonly string[];
}

interface WishState {
  readonly wishes: LargeMap<Partial<Wish> & { weight?: number }, string>;
  readonly ticketed: string[];
  tickets: number;
}

/** What the members may log about the wishlist. */
export const EXPECTED_OF_WISHLIST: RegExp =
  /but not declared|cannot be unique yet|'added' is due, but|' (waits for|has not started)/;
export const LAST_EDITION = 2;
export const FIRST_TICKET = 1000;
/** So many rows take several slices to index. */
export const FILLER_ROWS = 1200;
const DEFAULT_WEIGHT = 7;
const GROUPS = ['item', ['shop', 'edition'], { fields: ['shop', 'inShop'], nulls: 'first' }];

/** The values that the index `group` of this edition has for a wish. */
export function groupOf(
  edition: number,
  wish: Omit<Wish, 'inGroup' | 'lastWeight' | 'light'>,
): readonly (number | null)[] {
  if (edition === 0) return [wish.item];
  return [wish.shop, edition === 1 ? wish.edition : (wish.inShop ?? null)];
}

/** Edition 0 stores no weight. */
export function weightOf(wish: Pick<Wish, 'edition'> | undefined): number {
  return DEFAULT_WEIGHT + (wish?.edition ?? 0);
}

export function wishlistOf(edition: number): AnyDefinedMachine {
  const indexes = {
    group: GROUPS[edition],
    weight: edition >= 2 ? 'weight' : null,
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
    const { wishes } = state;
    const known = { id, edition, shop, item, ticket, inShop: seen };
    const inGroup = wishes.count({ index: 'group', equals: groupOf(edition, known) });
    const lastWeight = edition >= 1 ? wishes.get(`${wishes.size - 1}`)?.weight : undefined;
    const isWeighed = edition >= 2 && shop === 1;
    const light = isWeighed ? wishes.count({ index: 'weight', equals: DEFAULT_WEIGHT }) : undefined;
    const made = { ...known, inGroup, lastWeight, light };
    wishes.set(`${wishes.size}`, edition >= 1 ? { ...made, weight: weightOf(made) } : made);
    return made;
  };
  const filler = Array.from({ length: FILLER_ROWS }, (_, at) => [`${at}`, {}] as const);
  return defineMachine({
    state: () => ({
      wishes: new LargeMap(filler, { indexes } as never),
      ...(edition >= 1 && { tickets: FIRST_TICKET, ticketed: [] }),
    }),
    ...(edition >= 1 && { defaults: { wishes: { weight: DEFAULT_WEIGHT } } }),
    commands: { wish },
    timers: { first: wish, ...(edition >= 1 && { added: wish }) },
    queries: {
      all: ({ ticketed, wishes }: WishState) => ({
        ticketed,
        wishes: [...wishes.values()].slice(FILLER_ROWS).map(({ weight: _, ...wish }) => wish),
      }),
    },
  } as never) as AnyDefinedMachine;
}
