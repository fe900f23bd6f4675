// The client process of one system. After each load, it checks that the system has stored exactly
// the transfers that it has confirmed.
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
    const result = await measureLoad(() => client.transfer(nextTransfer(load.isHot)), load);
    const stored = (await client.count()) - before;
    if (stored === result.answered) return result;
    throw new Error(`${result.answered} transfers were confirmed, but ${stored} are stored`);
  });
}
