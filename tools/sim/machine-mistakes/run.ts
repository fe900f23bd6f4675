// Runs a cluster through three releases of a machine, of which the second has a mistake.
import type { StoryReport } from '../story-command.ts';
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

export function simulateAuthors(plan: AuthorsPlan): Promise<StoryReport> {
  const site = new AuthorsSite(plan);
  return site.report(() => new AuthorsRun(site).toTheEnd());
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
    for (const host of site.world.members) site.start(host, 'first');
    await this.#settle('the first release does not start');
    this.callers.start();
    await this.#wait(1000);
    await this.#rollOut('faulty', rollouts[0]);
    for (const endMs = site.world.now + faultyMs; site.world.now < endMs && !site.isBroken; ) {
      await this.#wait(STEP_MS);
      if (site.draw.chance((site.plan.mishapRate * STEP_MS) / 1000)) await this.#mishap();
    }
    await this.#rollOut('corrected', rollouts[1]);
    await this.#wait(500);
    this.callers.stop();
    if (site.isBroken) return;
    await this.#mend();
    await this.#settle('the members do not recover from the mistake');
    await this.#awaitIdleness();
    await this.#settle('the members do not stay sound');
    this.#judge.checkCalls(this.callers);
    site.count('checked', Object.values(this.callers.confirmed).flat().length);
  }

  async #rollOut(release: Release, rollout: Rollout): Promise<void> {
    const site = this.#site;
    if (rollout === 'crash of all') {
      for (const host of site.world.members) site.kill(host);
      for (const host of site.world.members) site.start(host, release);
      await this.#awaitWhole();
      return;
    }
    for (const host of site.draw.shuffle(site.world.members)) {
      if (rollout === 'rolling') await this.#finish(site.close(host), `${host.id} does not close`);
      site.kill(host);
      await this.#wait(site.draw.pick([0, 500]));
      site.start(host, release);
      await this.#awaitWhole();
      await this.#wait(site.plan.gapMs);
    }
  }

  async #mishap(): Promise<void> {
    const site = this.#site;
    const [host, isCrash] = [site.draw.pick(site.world.members), site.draw.chance(0.5)];
    if (isCrash) site.kill(host);
    else site.cutOff(host);
    await this.#wait(site.draw.pick([100, 3000]));
    if (isCrash) site.start(host, 'faulty');
    else site.heal(host);
    await this.#awaitWhole();
  }

  /** What the author does once the code is right: a command removes what does not belong there. */
  async #mend(): Promise<void> {
    const site = this.#site;
    let isMended = false;
    const attempt = () => {
      const process = site.draw.pick(site.processes) as MemberProcess;
      const again = () => void site.world.clock.after(500, attempt);
      this.callers.call(process, 'shop', ['clear', 1, undefined]).then((isDone) => {
        isMended = isDone;
        if (!isDone) again();
      }, again);
    };
    attempt();
    if (!(await this.#until(() => isMended, HEALING_MS)))
      site.alarm('the machine takes no command');
  }

  async #awaitIdleness(): Promise<void> {
    const { processes, world } = this.#site;
    let [last, sinceMs] = [0, 0];
    const isIdle = () => {
      const now = Math.max(...processes.map(({ member }) => member.node?.status().last ?? 0));
      if (now !== last) [last, sinceMs] = [now, world.now];
      return world.now - sinceMs >= IDLE_MS;
    };
    if (!(await this.#until(isIdle, HEALING_MS))) this.#site.alarm('an idle cluster keeps logging');
  }

  async #awaitWhole(): Promise<void> {
    const site = this.#site;
    if (!(await this.#until(() => site.isWhole, HEALING_MS))) site.alarm('a member is never ready');
  }

  async #settle(failure: string): Promise<void> {
    if (await this.#until(() => this.#judge.obstacle() === undefined, HEALING_MS)) return;
    this.#site.alarm(`${failure}: ${this.#judge.obstacle()}`);
  }

  async #finish(work: Promise<void>, failure: string): Promise<void> {
    let isDone = false;
    void work.then(() => {
      isDone = true;
    });
    if (!(await this.#until(() => isDone, HEALING_MS))) this.#site.alarm(failure);
  }

  async #wait(ms: number): Promise<void> {
    await this.#until(() => false, ms);
  }

  /** Resolves to false if the time is over, or a rule is broken. */
  #until(isSo: () => boolean, limitMs: number): Promise<boolean> {
    const look = () => {
      this.#judge.look();
      return isSo();
    };
    return this.#site.watch(look, limitMs, STEP_MS);
  }
}
