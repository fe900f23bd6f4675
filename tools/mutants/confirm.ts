// Runs the tests that have caught bugs once more, without the bugs. Loading the sources takes far
// longer than most tests, so all those of a layer share one run.
import { LONG_FILE, runTests, type Verdict } from './layers.ts';
import type { Mutant } from './mutant.ts';

/** Whether this is a plain failure of a quick test. Any other kind needs a run of its own. */
export function canWait({ file = '', limitSeconds, test }: Verdict): boolean {
  return test !== undefined && limitSeconds === undefined && !LONG_FILE.test(file);
}

/** Returns the bugs whose tests may fail without them. */
export async function findUnconfirmed(
  root: string,
  hits: ReadonlyMap<Mutant, Verdict>,
): Promise<readonly Mutant[]> {
  const waiting = [...hits].flatMap(([mutant, hit]) => (canWait(hit) ? { mutant, ...hit } : []));
  const unconfirmed: Mutant[] = [];
  for (let open of Map.groupBy(waiting, ({ layer }) => layer).values()) {
    for (let [first] = open; first !== undefined; [first] = open) {
      const files = [...new Set(open.flatMap(({ file }) => file ?? []))];
      const tests = open.flatMap(({ test }) => test ?? []);
      const failed = await runTests(first.layer, root, files, undefined, tests);
      if (!failed.caught) break;
      const suspects = open.filter(({ file }) => file === (failed.file ?? file));
      unconfirmed.push(...suspects.map(({ mutant }) => mutant));
      open = open.filter((each) => !suspects.includes(each));
    }
  }
  return unconfirmed;
}
