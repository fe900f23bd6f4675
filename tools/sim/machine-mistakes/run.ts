// Runs a cluster through three releases of a machine, of which the second has a mistake.
import { loadChecksum } from '../../../src/lib/checksum.ts';
import type { BrokenRule, NodesLine } from '../disk/nodes/index.ts';
import { Callers } from './callers.ts';
import { AuthorsJudge } from './judge.ts';
import type { AuthorsPlan, Rollout } from './plan.ts';
import type { MemberProcess } from './process.ts';
import type { Release } from './releases.ts';
import { AuthorsSite } from './site.ts';

const STEP_MS = 100;
const HEALING_MS = 20_000;
/** An idle cluster whose machines are sound logs nothing for this long. */
const IDLE_MS = 3000;

export interface AuthorsReport {
  readonly plan: AuthorsPlan;
  readonly broken: BrokenRule | undefined;
  readonly simulatedMs: number;
  /** The number of confirmed calls that every member had in the end. */
  readonly checked: number;
  /** How often each kind of line was in the trace. */
  readonly counts: ReadonlyMap<string, number>;
}

export async function simulateAuthors(
  plan: AuthorsPlan,
  trace?: (line: NodesLine) => void,
): Promise<AuthorsReport> {
  await loadChecksum();
  const counts = new Map<string, number>();
  const site = new AuthorsSite(plan, (line) => {
    counts.set(line.what, (counts.get(line.what) ?? 0) + 1);
    trace?.(line);
  });
  const run = new AuthorsRun(site);
  await run.toTheEnd();
  for (const { id } of site.running) site.kill(id);
  const checked = Object.values(run.callers.confirmed).flat().length;
  return { plan, broken: site.broken, simulatedMs: site.clock.now(), checked, counts };
}

class AuthorsRun {
  readonly callers: Callers;
  readonly #site: AuthorsSite;
  readonly #judge: AuthorsJudge;

  constructor(site: AuthorsSite) {
    this.#site = site;
    this.#judge = new AuthorsJudge(site);
    this.callers = new Callers(site);
  }

  async toTheEnd(): Promise<void> {
    const site = this.#site;
    const { faultyMs, rollouts } = site.plan;
    for (const id of site.ids) site.start(id, 'first');
    await this.#settle('the first release does not start');
    this.callers.start();
    await this.#wait(1000);
    await this.#rollOut('faulty', rollouts[0]);
    for (const endMs = site.clock.now() + faultyMs; site.clock.now() < endMs && !site.broken; ) {
      await this.#wait(STEP_MS);
      if (site.draw.chance((site.plan.mishapRate * STEP_MS) / 1000)) await this.#mishap();
    }
    await this.#rollOut('corrected', rollouts[1]);
    await this.#wait(500);
    this.callers.stop();
    await this.#mend();
    await this.#settle('the members do not recover from the mistake');
    await this.#awaitIdleness();
    await this.#settle('the members do not stay sound');
    this.#judge.checkCalls(this.callers);
  }

  async #rollOut(release: Release, rollout: Rollout): Promise<void> {
    const site = this.#site;
    if (rollout === 'crash of all') {
      for (const id of site.ids) site.kill(id);
      for (const id of site.ids) site.start(id, release);
      await this.#awaitWhole();
      return;
    }
    for (const id of site.draw.shuffle(site.ids)) {
      if (rollout === 'rolling') await this.#finish(site.close(id), `${id} does not close`);
      site.kill(id);
      await this.#wait(site.draw.pick([0, 500]));
      site.start(id, release);
      await this.#awaitWhole();
      await this.#wait(site.plan.gapMs);
    }
  }

  async #mishap(): Promise<void> {
    const site = this.#site;
    const [id, isCrash] = [site.draw.pick(site.ids), site.draw.chance(0.5)];
    if (isCrash) site.kill(id);
    else site.cutOff(id);
    await this.#wait(site.draw.pick([100, 3000]));
    if (isCrash) site.start(id, 'faulty');
    else site.heal(id);
    await this.#awaitWhole();
  }

  /** What the author does once the code is right: a command removes what does not belong there. */
  async #mend(): Promise<void> {
    const site = this.#site;
    let isMended = false;
    const attempt = () => {
      const process = site.draw.pick(site.running) as MemberProcess;
      const again = () => void site.clock.after(500, attempt);
      this.callers.call(process, 'shop', ['clear', 1, undefined]).then((isDone) => {
        isMended = isDone;
        if (!isDone) again();
      }, again);
    };
    attempt();
    if (!(await this.#until(() => isMended, HEALING_MS))) site.fail('the machine takes no command');
  }

  async #awaitIdleness(): Promise<void> {
    const { clock, running } = this.#site;
    let [last, sinceMs] = [0, 0];
    const isIdle = () => {
      const now = Math.max(...running.map(({ node }) => node?.status().last ?? 0));
      if (now !== last) [last, sinceMs] = [now, clock.now()];
      return clock.now() - sinceMs >= IDLE_MS;
    };
    if (!(await this.#until(isIdle, HEALING_MS))) this.#site.fail('an idle cluster keeps logging');
  }

  async #awaitWhole(): Promise<void> {
    const site = this.#site;
    if (!(await this.#until(() => site.isWhole, HEALING_MS))) site.fail('a member is never ready');
  }

  async #settle(failure: string): Promise<void> {
    if (await this.#until(() => this.#judge.obstacle() === undefined, HEALING_MS)) return;
    this.#site.fail(`${failure}: ${this.#judge.obstacle()}`);
  }

  async #finish(work: Promise<void>, failure: string): Promise<void> {
    let isDone = false;
    void work.then(() => {
      isDone = true;
    });
    if (!(await this.#until(() => isDone, HEALING_MS))) this.#site.fail(failure);
  }

  async #wait(ms: number): Promise<void> {
    await this.#until(() => false, ms);
  }

  /** Resolves to false if the time is over, or a rule is broken. */
  async #until(isSo: () => boolean, limitMs: number): Promise<boolean> {
    const site = this.#site;
    const { clock } = site;
    for (const endMs = clock.now() + limitMs; clock.now() < endMs && site.broken === undefined; ) {
      // The clock gives up when members answer each other without end.
      await clock.advance(STEP_MS).catch((error) => site.fail(String(error)));
      this.#judge.look();
      if (isSo()) return site.broken === undefined;
    }
    return false;
  }
}
