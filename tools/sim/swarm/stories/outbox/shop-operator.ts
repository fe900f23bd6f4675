// Operators who patch the notes of orders, and undo patches. Their judge compares what they were
// told with the list of patches, and that list with the notes that a query reads at the end.
import { isDeepStrictEqual } from 'node:util';
import { CoxswainError } from 'coxswain';
import type { ServedData } from '../../../../../src/http/internal.ts';
import type { PatchRecord } from '../../../../../src/machines/index.ts';
import type { ShopCalls } from './shop.ts';
import type { ShopRun } from './shop-run.ts';

/** The id of a confirmed patch, or what is known about one that has failed. */
type Told = number | 'not-applied' | 'unknown';

export class ShopOperator {
  isWorking = true;
  readonly #run: ShopRun;
  /** By reason, which is different for each patch. */
  readonly #told = new Map<string, Told>();

  constructor(run: ShopRun) {
    this.#run = run;
  }

  async work(): Promise<void> {
    const run = this.#run;
    for (await run.wait(500); this.isWorking; await run.wait(500 * run.random())) {
      const data = this.#dataOn(run.pick(run.world.members).id);
      if (data !== undefined) await Promise.race([this.#patch(data), run.wait(2000)]);
    }
  }

  async judge(counts: Record<string, number>): Promise<string | undefined> {
    const ids = this.#run.world.deployment.memberIds;
    const lists = await Promise.all(ids.map((id) => this.#dataOn(id)?.patches({ limit: 1000 })));
    const patches = [...(lists[0]?.entries ?? [])].reverse();
    if (!lists.every((list) => isDeepStrictEqual(list, lists[0]))) return 'the patches differ';
    const shop = this.#run.processOn('a')?.cluster.machines['shop'] as unknown as ShopCalls;
    counts['patches'] = patches.length;
    counts['patches: undos'] = patches.filter(({ undoes }) => undoes !== undefined).length;
    counts['patches: not applied'] = this.#told.size - patches.length;
    const [finding] = this.#findings(patches, await shop.notes());
    return finding;
  }

  *#findings(
    patches: readonly PatchRecord[],
    notes: Awaited<ReturnType<ShopCalls['notes']>>,
  ): Iterable<string> {
    for (const [reason, told] of this.#told) {
      const ids = patches.filter((patch) => patch.reason === reason).map(({ id }) => id);
      const right = told === 'unknown' ? ids.slice(0, 1) : told === 'not-applied' ? [] : [told];
      if (!isDeepStrictEqual(ids, right))
        yield `patch ${reason} was ${told}, but is listed as ${ids}`;
    }
    const model = new Map<string, number>();
    for (const { id, old, path, undoes = 0, value } of patches) {
      const [, key = ''] = path.split('/');
      if (Number(old) !== (model.get(key) ?? 0)) yield `patch ${id} has overwritten another`;
      if (undoes > 0 && value !== patches[undoes - 1]?.old) yield `patch ${id} is no undo`;
      model.set(key, Number(value));
    }
    const right = [...model]
      .filter(([, note]) => note > 0)
      .sort(([, one], [, other]) => one - other);
    if (!isDeepStrictEqual(notes, right)) yield `the notes are ${notes}, but should be ${right}`;
  }

  /** Both operators work on the first orders, so their old values are often stale. */
  async #patch(data: ServedData): Promise<void> {
    const run = this.#run;
    const page = await data.read({ path: 'orders', limit: 2 }).catch(refused);
    const path = `${run.pick(page?.entries ?? [])?.path}/note`;
    const seen = await data.read({ path, limit: 1 }).catch(refused);
    await run.wait(300 * run.random());
    if (seen === undefined) return;
    const reason = String(this.#told.size + 1);
    const undo = [...this.#told.values()].findLast((told) => typeof told === 'number');
    const change = undo && run.random() < 0.3 ? { undo } : { path, old: seen.value, value: reason };
    this.#told.set(reason, 'unknown');
    await data.patch({ by: 'operator', reason, ...change }).then(
      ({ id }) => this.#told.set(reason, id),
      (error) => {
        refused(error);
        if (error.outcome === 'not-applied') this.#told.set(reason, 'not-applied');
      },
    );
  }

  #dataOn(id: string): ServedData | undefined {
    return this.#run.world.hosts.get(id)?.process?.backend?.data.get('shop');
  }
}

export function refused(error: unknown): undefined {
  if (!(error instanceof CoxswainError)) throw error;
  return undefined;
}
