// Three members with a large bank, and the events during which their calls are timed.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ADDED_INDEX } from './bank.ts';
import {
  type MemberFigures,
  MemberProcess,
  type MemberSetting,
  type MemberSteps,
} from './member-process.ts';

export interface ClusterSetting extends Pick<MemberSetting, 'container' | 'rows'> {
  readonly script: string;
  readonly folder: string;
  /** Three for Raft, and three for HTTP. */
  readonly addresses: readonly string[];
}

export interface EventFigures extends MemberFigures {
  readonly seconds: number;
  readonly elections: number;
  /** From the start of the last member's process until that member is ready. */
  readonly restartSeconds?: number;
}

const IDS = ['a', 'b', 'c'] as const;
const POLL_MS = 250;
const PATIENCE_MS = 3_600_000;

export class BankCluster {
  readonly #setting: ClusterSetting;
  readonly #members: MemberProcess[] = [];
  #deposits = 0;

  constructor(setting: ClusterSetting) {
    this.#setting = setting;
  }

  async open(): Promise<void> {
    for (const _ of IDS) this.#start(1);
    await this.#all('ready');
    const { leader } = await this.#first.ask('status');
    await (this.#members.find((_, at) => IDS[at] === leader) ?? this.#first).ask('fill');
    await this.#all('snapshot');
    await this.#all('load');
    await this.#settle();
  }

  snapshot(): Promise<EventFigures> {
    return this.#measure(() => this.#all('snapshot'));
  }

  comparison(): Promise<EventFigures> {
    return this.#measure(() => this.#compare());
  }

  async saturatedComparison(): Promise<EventFigures> {
    await this.#all('saturate');
    await sleep(2000);
    return this.#measure(async () => {
      await this.#compare();
      await this.#all('unload');
      await this.#all('load');
    });
  }

  /** Two members get the release before the event. It ends when the new states are compared. */
  async release(version: number): Promise<EventFigures> {
    await this.audit();
    await this.#all('close');
    await this.end();
    for (const _ of IDS.slice(1)) this.#start(version);
    await this.#all('ready');
    await this.#all('load');
    await sleep(1000);
    let restartSeconds = 0;
    const figures = await this.#measure(async () => {
      await this.#settle();
      const startMs = performance.now();
      const last = this.#start(version);
      await last.ask('ready');
      restartSeconds = (performance.now() - startMs) / 1000;
      await last.ask('load');
      await until('the version', async () => (await last.ask('summary')).version === version);
      await this.#compare();
    });
    return { ...figures, restartSeconds };
  }

  /** Members begin their builds when they start, so all three start together. */
  async add(release: number): Promise<EventFigures | undefined> {
    const canEdit = await this.#first.ask('canEdit');
    if (release > ADDED_INDEX && !canEdit) return undefined;
    // A build that can edit an index also answers from one that is not stored yet.
    const isDone = canEdit ? 'hasGained' : 'hasAddedIndex';
    await this.audit();
    await this.#all('close');
    await this.end();
    for (const _ of IDS) this.#start(release);
    await this.#all('ready');
    await this.#all('load');
    await sleep(1000);
    return this.#measure(async () => {
      // A member that starts late logs nothing. The comparison waits for all members.
      await until('the addition', async () => (await this.#all(isDone)).includes(true));
      await this.#compare();
    });
  }

  /** Ends the load. Throws unless every member has all rows, and each confirmed deposit. */
  async audit(): Promise<void> {
    await this.#all('unload');
    await this.#take();
    for (const member of this.#members) {
      const { deposits, rows } = await member.ask('summary');
      if (deposits !== this.#deposits || rows !== this.#setting.rows) {
        throw new Error(`a member has ${rows} rows, and ${deposits} of ${this.#deposits} deposits`);
      }
      if ((await member.metric('differs')) > 0) throw new Error('the members have diverged');
    }
  }

  async end(): Promise<void> {
    await Promise.all(this.#members.splice(0).map((member) => member.end()));
  }

  get #first(): MemberProcess {
    return this.#members[0] as MemberProcess;
  }

  /** Starts the first member that is not running. */
  #start(version: number): MemberProcess {
    const { addresses, container, folder, rows, script } = this.#setting;
    const { length } = this.#members;
    const [id = '', http = ''] = [IDS[length], addresses[IDS.length + length]];
    const members = IDS.map((each, at) => `${each}=${addresses[at]}`).join();
    const setting = { id, members, data: join(folder, id), http, container, rows, version };
    const member = new MemberProcess(script, setting);
    this.#members.push(member);
    return member;
  }

  #all<S extends keyof MemberSteps>(step: S) {
    return Promise.all(this.#members.map((member) => member.ask(step)));
  }

  async #compare(): Promise<void> {
    const index = await this.#first.ask('compare');
    await until(
      'the comparison',
      async () => (await this.#first.metric('comparison_index')) >= index,
    );
  }

  #settle(): Promise<void> {
    return until('a quiet moment', async () => !(await this.#all('isBusy')).includes(true));
  }

  /** The waits also count until the slowest member has finished its work. */
  async #measure(event: () => Promise<unknown>): Promise<EventFigures> {
    await this.#take();
    const { term } = await this.#first.ask('status');
    const startMs = performance.now();
    await event();
    const seconds = (performance.now() - startMs) / 1000;
    await this.#settle();
    const elections = (await this.#first.ask('status')).term - term;
    return { ...(await this.#take()), seconds, elections };
  }

  async #take(): Promise<MemberFigures> {
    const all = await this.#all('take');
    const most = (name: keyof MemberFigures) => Math.max(...all.map((each) => each[name]));
    const sum = (name: keyof MemberFigures) => all.reduce((total, each) => total + each[name], 0);
    this.#deposits += sum('deposits');
    return {
      callMs: most('callMs'),
      keyMs: most('keyMs'),
      peakMb: most('peakMb'),
      deposits: sum('deposits'),
      cpuSeconds: sum('cpuSeconds'),
    };
  }
}

async function until(what: string, hasCome: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + PATIENCE_MS; !(await hasCome()); await sleep(POLL_MS)) {
    if (performance.now() > endMs) throw new Error(`${what} has not come within an hour`);
  }
}
