// Decides whether the next version of a defined machine may start. That cannot be undone, so the
// voters must have been compared, and `migrate` must have worked on a copy of the state.
import type { ApplyContext } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { nextTurn } from '../../../host/index.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import { createPrng, nextFloat } from '../../../lib/prng.ts';
import { IndexBuilds } from '../core/index-builds.ts';
import type { CapturedState, Instance } from '../state/capture-state.ts';
import { ReceivedState } from '../state/received-state.ts';
import type { MachineChecks } from './checks.ts';
import type { Comparisons } from './comparisons.ts';
import { PAUSE_FACTOR, type SupervisionDeps } from './dependencies.ts';

interface FailedTrial {
  readonly message: string;
  /** Another trial needs another state, and a pause. */
  readonly commands: number;
  readonly notBeforeMs: number;
  /** For another target version, or under another version of the keys, it is repeated at once. */
  readonly to: number;
  readonly keysVersion: number;
}

interface WantedComparison {
  readonly after: number;
  readonly askedMs: number;
  readonly asks: number;
}

const RETRY_MS = 5000;
const ASK_AGAIN_MS = 1000;

export class VersionTrials {
  readonly #deps: SupervisionDeps;
  readonly #checks: MachineChecks;
  readonly #comparisons: Comparisons;
  readonly #running = new Set<string>();
  readonly #failed = new Map<string, FailedTrial & { readonly from: number }>();
  readonly #wanted = new Map<string, WantedComparison>();

  constructor(deps: SupervisionDeps, checks: MachineChecks, comparisons: Comparisons) {
    this.#deps = deps;
    this.#checks = checks;
    this.#comparisons = comparisons;
  }

  isRunning(machine: string): boolean {
    return this.#running.has(machine);
  }

  /** Why the migration from the active version has failed. */
  failureOf(machine: string): string | undefined {
    const failed = this.#failed.get(machine);
    const { version = 0 } = this.#deps.machine.find(machine) ?? {};
    return failed?.from === version ? failed.message : undefined;
  }

  /** Resolves with true if the trial has passed. One that has failed lately is not run again. */
  async attempt(machine: string, to: number, trial: () => Promise<unknown>): Promise<boolean> {
    const { clock, notices } = this.#deps;
    const { commands = 0, version: from = 0 } = this.#deps.machine.find(machine) ?? {};
    const failed = this.#failed.get(machine);
    const isSame = failed?.commands === commands || clock.now() < (failed?.notBeforeMs ?? 0);
    const { machineVersion: keysVersion } = this.#deps.node.status();
    const isSameStep = failed?.from === from && failed.to === to;
    if (isSameStep && failed.keysVersion === keysVersion && isSame) return false;
    const startMs = clock.now();
    this.#running.add(machine);
    try {
      await trial();
      this.#failed.delete(machine);
      this.#wanted.delete(machine);
      return true;
    } catch (err) {
      const message = describeFailure(machine, from, to, err);
      const notBeforeMs = clock.now() + Math.max(RETRY_MS, PAUSE_FACTOR * (clock.now() - startMs));
      this.#failed.set(machine, { from, to, message, commands, notBeforeMs, keysVersion });
      this.#deps.wake();
      notices.tell('error', `trial ${machine}`, { err, machine, version: to }, message);
      return false;
    } finally {
      this.#running.delete(machine);
    }
  }

  /**
   * Asks for a comparison. True once all voters have reported, and have built the indexes of the
   * next version, until a trial has passed.
   */
  isCompared(name: string): boolean {
    const { clock, node } = this.#deps;
    const { applied } = node.status();
    const wanted = this.#wanted.get(name);
    const { index = 0, reports = [], verdict } = this.#comparisons.verdictOn(name) ?? {};
    const isReady = verdict?.isWhole && ![...reports].some(([, { isPreparing }]) => isPreparing);
    if (wanted !== undefined && index > wanted.after && isReady) return true;
    // Calls go on during a walk, so a slower member would never catch up with frequent checks.
    const { isTransactional, isWalking, measured } = this.#deps.machine.find(name) ?? {};
    const { after = applied, asks = 0 } = wanted ?? {};
    const walkMs = isTransactional ? (measured?.tookMs ?? 0) : 0;
    const againMs = ASK_AGAIN_MS + Math.min(2 ** (asks + 1), PAUSE_FACTOR) * walkMs;
    if (wanted === undefined || (!isWalking && clock.now() >= wanted.askedMs + againMs)) {
      this.#wanted.set(name, { after, askedMs: clock.now(), asks: asks + 1 });
      this.#checks.hurry(name);
    }
    return false;
  }
}

/** The context in which a migration to this version is tried. */
export function trialEntry({ clock, node }: SupervisionDeps, machineVersion: number): ApplyContext {
  const { applied: index, term } = node.status();
  const timeMs = clock.wallMs();
  const prng = createPrng(index);
  const random = () => nextFloat(prng);
  return { index, term, timeMs, wallMs: timeMs, machineVersion, session: undefined, random };
}

/** Gives the state to a machine that the cluster does not run, and migrates it there. */
export async function migrateCopy(
  { clock, node }: SupervisionDeps,
  copy: Instance,
  { chunks }: CapturedState,
  entry: ApplyContext,
  builds: IndexBuilds = new IndexBuilds(),
): Promise<void> {
  const { machineVersion: keysVersion } = node.status();
  await ReceivedState.load(copy, chunks, entry, clock);
  builds.run(keysVersion, () => copy.tryMigration(entry), undefined);
  const [failure] = await builds.finish(() => nextTurn(clock));
  if (failure !== undefined) throw failure.error;
}

function describeFailure(machine: string, from: number, to: number, error: unknown): string {
  const why = messageOf(error);
  if (from === 0) return `the machine '${machine}' cannot start: ${why}. Correct state()`;
  if (from === to)
    return `the machine '${machine}' cannot be converted: ${why}. Repair it with migrate`;
  const start =
    `version ${from} of the machine '${machine}' stays active, because its migration ` +
    `to version ${to}`;
  return error instanceof CoxswainError && error.code === 'ERR_QUOTA_EXCEEDED'
    ? `${start} lacks memory: ${why}`
    : `${start} has failed on a copy: ${why}. Correct the release, or roll back`;
}
