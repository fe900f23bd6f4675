// A till: a device that sells with or without its hub. Its options come from COXSWAIN_ variables.
// The messages from the parent process stand in for its screen and its keyboard.
import { randomUUID } from 'node:crypto';
import type { CoxswainError } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import type { SyncPeerStatus } from 'coxswain/sync';

export interface Order {
  readonly product: string;
  readonly cents: number;
}

const [, , ordersOfShop = ''] = process.argv;
const till = await openCluster({ replicate: ['catalogue', ordersOfShop] });
await till.ready(); // needs no network
const catalogue = till.keys<number>('catalogue');
const orders = till.keys<Order>(ordersOfShop);

function statusLine({ copy, isComplete, state, unsent = 0 }: SyncPeerStatus): string {
  if (state === 'refused') return `refused by the office, ${unsent} unsent`;
  if (!isComplete) return copy ? `copying, ${copy.done} of ${copy.total}` : 'copying';
  if (unsent > 0) return `${unsent} unsent`;
  return state === 'current' ? 'up to date' : 'connecting';
}

const actions = {
  status: () => till.sync?.peers().map(statusLine).join(),
  price: async (product: string) => (await catalogue.get(product))?.content,
  async sell(product: string) {
    const cents = await actions.price(product);
    if (cents === undefined) throw new Error(`${product} is not in the catalogue`);
    // Each order has its own key, so the tills of a shop never conflict.
    await orders.set(randomUUID(), { product, cents });
  },
  /** A real till would disable this button. */
  maySetPrices: () => till.sync?.mayWrite('catalogue'),
  giveAway: (product: string) =>
    catalogue.set(product, 0).then(
      () => 'done',
      (error: CoxswainError) => error.code,
    ),
  /** A till retries by itself, at least once a minute. This is its button "Sync now". */
  syncNow: () => till.sync?.resume(),
};

export type TillAction = keyof typeof actions;

process.on('message', async ([action, product]: [TillAction, string]) => {
  process.send?.({ answer: await actions[action](product) });
});
process.on('disconnect', () => void till.close());
process.send?.({});
