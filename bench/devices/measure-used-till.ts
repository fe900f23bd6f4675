// Times a till whose documents have been edited: those have two writers, and per-field versions.
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../report/statistics.ts';
import { type Deployment, startHub } from './deployment.ts';
import { type TillLoad, timeChanges, timeStart } from './measure-till.ts';

export interface UsedLoad extends TillLoad {
  /** The number of documents that are edited one by one, before the first starts. */
  readonly edited: number;
  /** The number of offline edits before the live changes. */
  readonly backlog: number;
}

export type UsedCosts = Readonly<
  Record<'changeMs' | 'editMs' | 'backlogMs' | 'someMs' | 'allMs' | 'allMiB', number>
>;

/** A poll of a device ends after 16 changes, and no longer begins before the backlog. */
const BACKLOG_CHANGES = 15;
const AT_ONCE = 500;
const REST_MS = 500;

export async function measureUsedTill(deployment: Deployment, load: UsedLoad): Promise<UsedCosts> {
  const { backlog, changes, edited, products, starts } = load;
  const { hub, url } = await startHub(deployment, ['till'], products);
  const spec = { ...deployment.site('till'), url };
  const open = async () => {
    const till = deployment.start();
    await till.call('open', spec);
    await till.call('catchUp');
    return till;
  };
  // A till must also start offline, and must not have its backlog sent meanwhile.
  const timeStarts = async () => {
    const offline = { ...spec, url: `${url}/nowhere` };
    const all = [];
    // The first start may still have a log to replay.
    for (let round = 0; round <= starts; round++)
      all.push(await timeStart(deployment, offline, products));
    const timed = all.slice(1);
    return {
      ms: median(timed.map(({ ms }) => ms)),
      bytes: median(timed.map(({ bytes }) => bytes)),
    };
  };

  let till = await open();
  const changeMs = await timeChanges(till, hub, changes);
  await till.call('pause');
  const editMs = (await till.call('editMany', edited, 1)) / edited;
  await till.call('close');
  await till.kill();
  const some = await timeStarts();

  till = await open();
  await sleep(REST_MS);
  await till.call('pause');
  await till.call('editMany', backlog, AT_ONCE);
  await till.call('catchUp');
  const backlogMs = await timeChanges(till, hub, Math.min(changes, BACKLOG_CHANGES));
  await till.call('pause');
  await till.call('editMany', products, AT_ONCE);
  await till.call('close');
  await till.kill();
  const all = await timeStarts();
  return {
    changeMs,
    editMs,
    backlogMs,
    someMs: some.ms,
    allMs: all.ms,
    allMiB: all.bytes / 2 ** 20,
  };
}
