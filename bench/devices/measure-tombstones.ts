// Measures what its tombstones cost a till that has deleted many orders.
import { median } from '../report/statistics.ts';
import { type Deployment, startHub } from './deployment.ts';
import { timeStart } from './measure-till.ts';

export interface DeletionLoad {
  readonly products: number;
  /** The numbers of deleted orders at which the till is started, in ascending order. */
  readonly deleted: readonly number[];
  readonly starts: number;
}

export interface StartCost {
  readonly deleted: number;
  readonly ms: number;
  readonly bytes: number;
}

const AT_ONCE = 500;

export async function measureTombstones(
  deployment: Deployment,
  { deleted: counts, products, starts }: DeletionLoad,
): Promise<readonly StartCost[]> {
  const { url } = await startHub(deployment, ['till'], products);
  const spec = { ...deployment.site('till'), url };
  const costs: StartCost[] = [];
  for (const [at, deleted] of counts.entries()) {
    const till = deployment.start();
    await till.call('open', spec);
    for (let from = counts[at - 1] ?? 0; from < deleted; from += AT_ONCE) {
      await till.call('deleteOrders', from, Math.min(AT_ONCE, deleted - from));
    }
    await till.call('catchUp');
    await till.call('close');
    await till.kill();
    const all: Omit<StartCost, 'deleted'>[] = [];
    // The first start may still have a log to replay.
    for (let round = 0; round <= starts; round++) {
      all.push(await timeStart(deployment, { ...spec, url: `${url}/nowhere` }, products));
    }
    const medianOf = (field: 'bytes' | 'ms') => median(all.slice(1).map((each) => each[field]));
    costs.push({ deleted, ms: medianOf('ms'), bytes: medianOf('bytes') });
  }
  return costs;
}
