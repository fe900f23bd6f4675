// Makes a failing run smaller while it breaks the same rule: shorter, and with fewer members,
// families of faults, faults, clients and calls. Each trial is a whole run. The random choices in a
// run do not depend on each other, so little changes when something is left out.

import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { RunReport } from '../run.ts';
import { faultFamilies, type Plan, withMembers, withoutFamily } from './plan.ts';
import type { Only } from './simulate-options.ts';

/** The result of `minimize`: the smallest failing run that was found. */
export interface Minimized<C = unknown, R = unknown> {
  readonly plan: Plan;
  readonly only: Only;
  readonly report: RunReport<C, R>;
  /** The number of runs that it took. */
  readonly trials: number;
}

interface ReducedPlan {
  readonly plan: Plan;
  readonly only: Only;
}

/** The search for a smaller run ends after that many runs. */
const MAX_TRIALS = 1000;

/** Throws ERR_INVALID_OPTION when the run does not fail. */
export function minimizePlan<C, R>(
  start: ReducedPlan,
  run: (choice: ReducedPlan) => RunReport<C, R>,
): Minimized<C, R> {
  const search = new Minimizer(start, run);
  search.shorten();
  for (const family of faultFamilies) search.tryPlan((plan) => withoutFamily(plan, family));
  for (let members = 1; members < start.plan.members; members++) {
    if (search.tryPlan((plan) => withMembers(plan, members))) break;
  }
  for (let spares = 0; spares < start.plan.changes.spares; spares++) {
    if (search.tryChanges({ spares })) break;
  }
  const fewer = [{ wipeRate: 0 }, { transferRate: 0 }, { tuneRate: 0 }];
  for (const less of [...fewer, { unformed: 0 }, { several: 0 }]) {
    search.tryChanges(less);
  }
  for (const less of [{ repairRate: 0 }, { takeRate: 0 }, { damage: 0 }, { rot: 0 }, { lag: 0 }]) {
    search.tryPlan((plan) => ({ ...plan, snapshots: { ...plan.snapshots, ...less } }));
  }
  for (let clients = 1; clients < start.plan.workload.clients; clients++) {
    if (search.tryWorkload({ clients })) break;
  }
  for (const calm of [{ blind: 0 }, { maxPaddingBytes: 0 }, { applyMeanMs: 0 }]) {
    search.tryWorkload(calm);
  }
  search.shorten();
  search.leaveOut('faults', ({ faults }) => faults.map(({ id }) => id));
  search.leaveOut('calls', ({ calls }) => calls);
  search.leaveOut('faults', ({ faults }) => faults.map(({ id }) => id));
  search.shorten();
  return search.result();
}

class Minimizer<C, R> {
  #choice: ReducedPlan;
  #report: RunReport<C, R>;
  #trials = 1;
  readonly #run: (choice: ReducedPlan) => RunReport<C, R>;
  readonly #kind: string;

  constructor(start: ReducedPlan, run: (choice: ReducedPlan) => RunReport<C, R>) {
    this.#choice = start;
    this.#run = run;
    this.#report = run(start);
    this.#kind = kindOf(this.#report);
    if (this.#kind !== '') return;
    const message = `minimize: seed ${start.plan.seed} does not fail`;
    throw invalidArgument(message);
  }

  tryPlan(change: (plan: Plan) => Plan): boolean {
    return this.#try({ ...this.#choice, plan: change(this.#choice.plan) });
  }

  tryChanges(change: Partial<Plan['changes']>): boolean {
    return this.tryPlan((plan) => ({ ...plan, changes: { ...plan.changes, ...change } }));
  }

  tryWorkload(change: Partial<Plan['workload']>): boolean {
    return this.tryPlan((plan) => ({ ...plan, workload: { ...plan.workload, ...change } }));
  }

  /** Ends the faults just after the violation, or as early as it still happens. */
  shorten(): void {
    const { violation } = this.#report;
    if (violation?.phase === 'faults') {
      this.tryPlan((plan) => ({ ...plan, durationMs: Math.ceil(violation.atMs) + 1 }));
      return;
    }
    const halve = (plan: Plan) => ({ ...plan, durationMs: Math.ceil(plan.durationMs / 2) });
    while (this.#choice.plan.durationMs > 1 && this.tryPlan(halve));
  }

  /**
   * Delta debugging (ddmin): leaves out halves first, then quarters, and so on down to single ones.
   */
  leaveOut(what: keyof Only, idsOf: (report: RunReport<C, R>) => readonly string[]): void {
    // Something that has not happened so far must not happen because something else is missing.
    const keep = (ids: readonly string[]) =>
      this.#try({ ...this.#choice, only: { ...this.#choice.only, [what]: ids } });
    if (!keep(idsOf(this.#report))) return;
    let size = Math.ceil(idsOf(this.#report).length / 2);
    while (size >= 1 && this.#trials < MAX_TRIALS) {
      let removed = false;
      for (let from = 0; from < idsOf(this.#report).length;) {
        const ids = idsOf(this.#report);
        if (keep([...ids.slice(0, from), ...ids.slice(from + size)])) removed = true;
        else from += size;
      }
      if (size > 1) size = Math.ceil(size / 2);
      else if (!removed) return;
    }
  }

  result(): Minimized<C, R> {
    return { ...this.#choice, report: this.#report, trials: this.#trials };
  }

  /** Keeps the smaller run if it fails in the same way. */
  #try(choice: ReducedPlan): boolean {
    if (this.#trials >= MAX_TRIALS) return false;
    this.#trials++;
    const report = this.#run(choice);
    if (kindOf(report) !== this.#kind) return false;
    this.#choice = choice;
    this.#report = report;
    return true;
  }
}

/** The rule that was broken, without places, numbers and answers. */
function kindOf<C, R>({ violation }: RunReport<C, R>): string {
  if (violation === undefined) return '';
  const [head = ''] = violation.message.split(/ at index \d+: | the answer /);
  return head
    .replace(/ at index \d+ on [a-g]/, '')
    .replace(/\d+/g, 'N')
    .replace(/\b[a-g]\b/g, 'M');
}
