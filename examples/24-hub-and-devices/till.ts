// A till: a device that sells with or without its hub. Its options come from COXSWAIN_ variables.
// The messages from the parent process stand in for its screen and its keyboard.
import { randomUUID } from 'node:crypto';
import { openCluster } from 'coxswain/cluster';
import { ConflictStore, type SyncPeerStatus } from 'coxswain/sync';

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
  async giveAway(product: string) {
    await catalogue.set(product, 0);
  },
  async refusals() {
    const records = new ConflictStore<number>({ proposer: till.proposer, namespace: 'catalogue' });
    const lines = [];
    for await (const { by, conflict, reason } of records.list()) {
      if (by === 'refusal') lines.push(`${conflict.key} at ${conflict.target.content}: ${reason}`);
    }
    return lines.join('\n');
  },
  /** A till retries by itself, at least once a minute. This is its button "Sync now". */
  syncNow: () => till.sync?.resume(),
};

export type TillAction = keyof typeof actions;

process.on('message', async ([action, product]: [TillAction, string]) => {
  process.send?.({ answer: await actions[action](product) });
});
process.on('disconnect', () => void till.close());
process.send?.({});
