// The course of an upgrade: two members forward, both back, all forward, and a step back that comes
// too late. After each step, every process makes every kind of call. Some
// members are killed, so that each build also continues a log that the other has left unfinished.
import { setTimeout } from 'node:timers/promises';
import type { Build } from './builds.ts';
import { type Deployment, MEMBERS, type MemberId, type Stop, siteOf } from './deployment.ts';
import { type MemberState, openJournal, readJournals, type Site } from './journal.ts';
import { judgeStates } from './judge.ts';

/** The load runs for this long while a member is down, and in each stage before its check. */
const DWELL_MS = 1500;
/** Sites catch up, and keys expire, within this time after the load has stopped. */
const SETTLE_MS = 30_000;
const REFUSALS = ['ERR_STORE_FORMAT', 'ERR_VERSION_UNSUPPORTED'];

export class RollingUpgrade {
  readonly #deployment: Deployment;
  readonly #old: Build;
  readonly #new: Build;
  readonly #startMs = performance.now();

  constructor(deployment: Deployment, old: Build, current: Build) {
    this.#deployment = deployment;
    this.#old = old;
    this.#new = current;
  }

  /** Returns the findings about the data. Rejects if a process does not do its step. */
  async run(): Promise<readonly string[]> {
    const [deployment, old, current] = [this.#deployment, this.#old, this.#new];
    await Promise.all(MEMBERS.map((id) => deployment.start(id, old)));
    await deployment.startWorker(old);
    await deployment.startWorker(current);
    await this.#stage('all members are old', 'c');
    await this.#replace('a', current);
    await this.#stage('a is new, and an old member leads', 'c');
    await this.#stage('a is new, and leads', 'a');
    await this.#replace('b', current, 'kill');
    await this.#stage('a and b are new', 'a');
    await this.#replace('b', old, 'kill');
    await this.#stage('b has stepped back', 'a');
    await this.#replace('a', old);
    await this.#stage('a has stepped back too', 'a');
    await this.#replace('b', current);
    await this.#replace('c', current);
    await this.#stage('only the leader is old', 'a');
    await this.#replace('a', current, 'kill');
    await this.#stage('eu is new, and us is old', 'b');
    await this.#stepBackTooLate('c');
    await this.#replace('u', current, 'kill');
    await deployment.startWorker(old);
    await this.#stage('both sites are new', 'c');
    return this.#finish();
  }

  /** The others take snapshots meanwhile, so that their logs may no longer reach the member. */
  async #replace(id: MemberId, build: Build, how: Stop = 'stop'): Promise<void> {
    await this.#deployment.stop(id, how);
    if (how === 'kill') this.#report(`${id} was killed`);
    await setTimeout(DWELL_MS);
    const others = [...this.#deployment.members.values()];
    await Promise.all(others.map((other) => other.ask({ type: 'snapshot' })));
    await this.#deployment.start(id, build);
  }

  /** The old code must refuse the folder, and leave it fit for the new code. */
  async #stepBackTooLate(id: MemberId): Promise<void> {
    if (this.#old.kvVersion === this.#new.kvVersion) {
      return this.#report('the late step back is left out: the keys have no new version');
    }
    await this.#deployment.stop(id);
    const reason = await this.#deployment.launch(id, this.#old).ending();
    if (!REFUSALS.includes(reason)) throw new Error(`the old code on ${id} ended with ${reason}`);
    this.#report(`the old code refuses the folder of ${id} with ${reason}`);
    await this.#deployment.start(id, this.#new);
  }

  async #stage(name: string, leader: MemberId): Promise<void> {
    const deployment = this.#deployment;
    const versions = { eu: this.#versionsOf('eu'), us: this.#versionsOf('us') };
    await deployment.makeLeader(leader);
    for (const id of MEMBERS) {
      const { keys } = versions[siteOf(id)];
      await deployment.untilStatus(
        id,
        `have version ${keys}`,
        (now) => now.machineVersion === keys,
      );
    }
    await setTimeout(DWELL_MS);
    openJournal(deployment.folder, 'operator')({ type: 'stage', name, versions });
    const checked = [...deployment.members.values(), ...deployment.workers];
    await Promise.all(checked.map((each) => each.ask({ type: 'check', stage: name })));
    this.#report(`${name}; the keys of eu have version ${versions.eu.keys}`);
  }

  async #finish(): Promise<readonly string[]> {
    const members = [...this.#deployment.members.values()];
    await this.#deployment.stopWorkers();
    await Promise.all(members.map((member) => member.ask({ type: 'stop-load' })));
    const journal = readJournals(this.#deployment.folder);
    const endMs = performance.now() + SETTLE_MS;
    let findings: readonly string[];
    do {
      await setTimeout(DWELL_MS);
      const states = members.map((member) => member.ask<MemberState>({ type: 'state' }));
      findings = judgeStates(journal, await Promise.all(states));
    } while (findings.length > 0 && performance.now() < endMs);
    await Promise.all(members.map((member) => member.stop()));
    return findings;
  }

  #versionsOf(site: Site) {
    const builds = this.#buildsOf(site);
    const ledgers = builds.map(({ age }) => (age === 'new' ? 2 : 1));
    const keys = Math.min(...builds.map(({ kvVersion }) => kvVersion));
    return { keys, ledger: Math.min(...ledgers) };
  }

  #buildsOf(site: Site): readonly Build[] {
    const members = [...this.#deployment.members.values()];
    return members.flatMap(({ settings }) => (settings.site === site ? settings.build : []));
  }

  #report(text: string): void {
    const seconds = Math.round((performance.now() - this.#startMs) / 1000);
    console.log(`${String(seconds).padStart(4)} s  ${text}`);
  }
}
