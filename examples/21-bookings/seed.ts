// Loads the bookings that an earlier system has sold.
import type { Order, Shop } from './bookings.ts';

/** One call may change 1 MiB of rows. */
const BATCH_ROWS = 1000;

/** Skips the bookings that exist, so run it again after a failure. */
export async function seed(cluster: Shop, orders: readonly Order[]): Promise<void> {
  for (let at = 0; at < orders.length; at += BATCH_ROWS) {
    await cluster.machines.shop.importSold(orders.slice(at, at + BATCH_ROWS));
  }
}
