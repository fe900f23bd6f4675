// The client process of one system. After each load, it checks that the system has stored exactly
// the transfers that it has confirmed.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { measureLoad, serveMeasurements } from '../processes/serve-loads.ts';
import { nextTransfer, type Transfer, type TransferLoad } from './bank.ts';

export interface TransferClient {
  transfer(transfer: Transfer): Promise<unknown>;
  /** The number of rows in the history. */
  count(): Promise<number>;
}

export async function serveTransfers(client: TransferClient): Promise<void> {
  await serveMeasurements(Promise.resolve({}), async (load: TransferLoad) => {
    const before = await client.count();
    const transfer = () => client.transfer(nextTransfer(load.isHot));
    let late = load.isStaggered ? load.clients / 2 : 0;
    const act = () => (late-- > 0 ? nextTurn().then(transfer) : transfer());
    const result = await measureLoad(act, load);
    const stored = (await client.count()) - before;
    if (stored === result.answered) return result;
    throw new Error(`${result.answered} transfers were confirmed, but ${stored} are stored`);
  });
}
