// Runs one plan on whole clusters of the testkit, acts as their operator, and judges the result.

import { isDeepStrictEqual } from 'node:util';
import { needsItsCode } from '../../../src/cluster/rules/index.ts';
import { loadChecksum } from '../../../src/lib/checksum.ts';
import { ClusterRun, type WorkloadContext } from '../../../src/testkit/cluster/cluster-run.ts';
import { RUN_LIMIT_MS } from '../../../src/testkit/cluster/simulate-cluster.ts';
import type { StoryReport } from '../story-command.ts';
import { BANKS, type BankCalls, type BankName, type Statement } from './banks.ts';
import { exceptionFor } from './exceptions.ts';
import { type BankCall, findingsIn } from './model.ts';
import { mistakeOf, type ReleasesPlan, releasesOf, type Story } from './plan.ts';

type Banks = Readonly<Record<string, BankCalls>>;
type Sent = Pick<BankCall, 'account' | 'payment'> & { readonly machine: string };

const ACCOUNTS = ['ann', 'ben', 'zoe'];
const MAX_HOLD_MS = 1500;
const WATCH_MS = 25;
const LONGEST_CALL_MS = 1000;

export async function simulateReleases(plan: ReleasesPlan): Promise<StoryReport> {
  await loadChecksum();
  const trial = new ReleasesTrial(plan);
  const { clock, events, world } = trial.run;
  const broken = await clock.run(trial.judge(), RUN_LIMIT_MS).catch((error: Error) => error.stack);
  const trace = events.map(({ atMs, kind, message, process, release }) =>
    [Math.round(atMs), process, kind, release, message].join(' '),
  );
  await clock.run(world.close(), RUN_LIMIT_MS);
  return { broken, counts: trial.counts, trace };
}

class ReleasesTrial {
  readonly run: ClusterRun;
  readonly counts: Record<string, number> = {};
  readonly #plan: ReleasesPlan;
  readonly #releases: number;
  readonly #sent = new Map<number, Sent>();
  readonly #unwatched = new Set<string>();
  readonly #chosen = new Set<string>();
  #isOver = false;

  constructor(plan: ReleasesPlan) {
    const stories = Object.entries(plan.stories);
    this.#plan = plan;
    this.#releases = Math.max(...stories.map(([, story]) => releasesOf(story).length));
    const codeOf = (release: number, id: string) =>
      Object.fromEntries(
        stories.map(([name, its]) => [name, BANKS[this.#bankOf(its, release, id)]]),
      );
    const workload = (banks: Banks, context: WorkloadContext) => this.#call(banks, context);
    this.run = new ClusterRun({ ...plan, workers: 1, releases: this.#releases, codeOf, workload });
  }

  async judge(): Promise<string | undefined> {
    const { run } = this;
    const watching = this.#watch();
    await run.play();
    await this.#deployAll(this.#releases - 1);
    await run.wait(MAX_HOLD_MS + 1000);
    try {
      for (const [name, story] of Object.entries(this.#plan.stories)) {
        const broken = await this.#judgeMachine(name, story);
        if (broken !== undefined) return `${name} (${story}): ${broken}`;
      }
      return undefined;
    } finally {
      this.#isOver = true;
      await watching;
    }
  }

  /** The release after the last is the one that the guide advises when a machine waits. */
  #bankOf(story: Story, release: number, id: string): BankName {
    const all = releasesOf(story);
    const name = all[Math.min(release, all.length - 1)] as BankName;
    if (name === 'lacksSetting' && id !== 'a') return 'first';
    const isCurable = mistakeOf(story) === 'stand-in' || name === 'deleted';
    return release >= this.#releases && isCurable ? 'previous' : name;
  }

  #call(banks: Banks, { id, random }: WorkloadContext): Promise<unknown> {
    const pick = <T>(items: readonly T[]) => items[Math.floor(random() * items.length)] as T;
    const [machine, bank] = pick(Object.entries(banks));
    const account = pick(ACCOUNTS);
    if (random() < 0.2) {
      this.#sent.set(id, { machine, account });
      return bank.balance(account);
    }
    const holdMs = random() < 0.2 ? Math.ceil(random() * MAX_HOLD_MS) : undefined;
    const payment = { id, account, cents: 1 + Math.floor(random() * 1000), holdMs };
    this.#sent.set(id, { machine, payment });
    return bank.pay(payment);
  }

  /** Notes when a wrong stand-in is left to itself before it has differed. */
  async #watch(): Promise<void> {
    const { world } = this.run;
    const wrong = Object.entries(this.#plan.stories).filter(
      ([, its]) => mistakeOf(its) === 'stand-in',
    );
    for (; !this.#isOver && wrong.length > 0; await this.run.wait(WATCH_MS)) {
      const members = [...world.running.values()].flatMap(({ backend, id }) =>
        backend ? [{ id, member: backend.member }] : [],
      );
      const isWatched = members.some(
        ({ id, member }) =>
          this.run.releaseOf.get(id) === 0 &&
          !world.isIsolated(id) &&
          member.obstacle === undefined,
      );
      for (const [name] of isWatched ? [] : wrong) {
        const machines = members.flatMap(({ member }) => member.machine.find(name) ?? []);
        const isExposed = machines.some(({ condition }) => condition.isStandIn);
        if (isExposed && !machines.some(({ condition }) => needsItsCode(condition)))
          this.#unwatched.add(name);
      }
    }
  }

  async #judgeMachine(name: string, story: Story): Promise<string | undefined> {
    const statements = await this.#readWithOperator(name, story);
    if (typeof statements === 'string') return statements;
    const [first] = statements as [Statement];
    if (!statements.every((each) => isDeepStrictEqual(each, first))) return 'the members differ';
    const calls = this.run.calls.flatMap((call): BankCall[] => {
      const sent = this.#sent.get(call.id);
      return sent?.machine === name ? [{ ...call, ...sent }] : [];
    });
    for (const { outcome } of calls) this.#count(`calls: ${outcome}`);
    const circumstances = {
      mistake: mistakeOf(story),
      // A stand-in for another machine hands over without the comparison of a leader that closes.
      isOrderly: this.#plan.isOrderly && !(story === 'forgotten' && 'other' in this.#plan.stories),
      events: this.run.events.filter(({ machine = name }) => machine === name),
      wasUnwatched: this.#unwatched.has(name),
      wasChosen: this.#chosen.has(name),
    };
    const exceptions = new Set<string>();
    for (const finding of findingsIn(calls, first)) {
      const exception = exceptionFor(finding, circumstances);
      if (exception === undefined) return finding[1];
      exceptions.add(`exception: ${exception}`);
    }
    for (const exception of exceptions) this.#count(exception);
    this.#count(`${story}: ${exceptions.size === 0 ? 'right' : 'an exception'}`);
    return this.#findNeedlessWait(calls);
  }

  /** Without a mistake or a fault, no call fails or waits, unless its own process is stopped. */
  #findNeedlessWait(calls: readonly BankCall[]): string | undefined {
    const { isOrderly, size, stories } = this.#plan;
    const isRight = Object.values(stories).every((story) => mistakeOf(story) === 'right');
    if (!isOrderly || !isRight || size < 3) return undefined;
    const isCutShort = ({ endMs, process, startMs }: BankCall) =>
      this.run.events.some(
        ({ atMs, kind, process: its }) =>
          kind === 'stop' && its === process && atMs >= startMs && atMs <= endMs,
      );
    const isSlow = ({ endMs, startMs }: BankCall) => endMs - startMs > LONGEST_CALL_MS;
    const call = calls.find(
      (one) => (one.outcome !== 'confirmed' || isSlow(one)) && !isCutShort(one),
    );
    const { endMs = 0, id, outcome, process, startMs = 0, value } = call ?? {};
    return call && `call ${id} on ${process} was ${outcome} from ${startMs} to ${endMs}: ${value}`;
  }

  /** Follows the advice of the log while the machine does not answer on every member. */
  async #readWithOperator(name: string, story: Story): Promise<readonly Statement[] | string> {
    const { run } = this;
    let read = await this.#read(name);
    const advises = (words: RegExp) =>
      run.events.some(({ machine, message = '' }) => machine === name && words.test(message));
    if (typeof read !== 'string' || this.#plan.isOrderly) return read;
    if (advises(/start it once with the earlier build|Put it back as previous/)) {
      this.#count(`operator: previous for ${story}`);
      await this.#deployAll(this.#releases);
      await run.wait(MAX_HOLD_MS + 1000);
      read = await this.#read(name);
    }
    if (typeof read !== 'string' || !advises(/coxswain resolve/)) return read;
    this.#count(`operator: resolve for ${story}`);
    this.#chosen.add(name);
    const dispute = run.world.running.get('a')?.backend?.member.supervisor?.guards?.disputeOf(name);
    const { sides = [] } = (await dispute?.describe({})) ?? {};
    const [member = ''] = sides[Math.floor(run.random() * sides.length)]?.members ?? [];
    await dispute?.keep(member, {});
    await run.wait(MAX_HOLD_MS + 1000);
    return this.#read(name);
  }

  async #read(name: string): Promise<readonly Statement[] | string> {
    const read = (id: string) => {
      const bank = (this.run.clusterOf(id)?.machines as Banks | undefined)?.[name];
      return bank?.statement() ?? Promise.reject(new Error(`${id} does not run`));
    };
    let failure = '';
    for (let left = 3; left > 0; left--) {
      try {
        return await Promise.all(this.run.world.memberIds.map(read));
      } catch (error) {
        failure = `it cannot be read: ${error}`;
      }
      await this.run.wait(3000);
    }
    return failure;
  }

  async #deployAll(release: number): Promise<void> {
    for (const id of this.run.processes) {
      if (this.run.releaseOf.get(id) !== release) await this.run.deploy(id, release);
    }
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }
}
