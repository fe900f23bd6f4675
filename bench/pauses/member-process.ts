// Starts `member.ts`, and asks it for one step at a time.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import type { NodeStatus } from 'coxswain';
import { ownAuthorization } from '../processes/own-authorization.ts';
import type { BankSummary, Container } from './bank.ts';

export interface MemberSetting {
  readonly id: string;
  readonly members: string;
  readonly data: string;
  readonly http: string;
  readonly container: Container;
  readonly rows: number;
  readonly version: number;
}

/** What a member has seen since it was last asked. Its peak memory counts from its start. */
export type MemberFigures = Readonly<
  Record<'callMs' | 'keyMs' | 'deposits' | 'cpuSeconds' | 'peakMb', number>
>;

interface StepResults
  extends Record<
    'ready' | 'fill' | 'load' | 'saturate' | 'unload' | 'snapshot' | 'close',
    unknown
  > {
  readonly take: MemberFigures;
  /** True while the member walks over its state, or builds an index. */
  readonly isBusy: boolean;
  readonly hasAddedIndex: boolean;
  readonly canEdit: boolean;
  /** True once this process has logged that an addition is stored. */
  readonly hasGained: boolean;
  readonly status: NodeStatus;
  readonly summary: BankSummary;
  /** The entry that begins the comparison. */
  readonly compare: number;
}

export type MemberSteps = { readonly [S in keyof StepResults]: () => Promise<StepResults[S]> };

const MAX_LOG_LENGTH = 4000;

export class MemberProcess {
  readonly #setting: MemberSetting;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  readonly #opened: Promise<unknown>;
  #log = '';

  constructor(script: string, setting: MemberSetting) {
    this.#setting = setting;
    this.#child = fork(script, [JSON.stringify(setting)], {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#child.stderr?.on('data', (text) => {
      this.#log = (this.#log + text).slice(-MAX_LOG_LENGTH);
    });
    this.#closed = once(this.#child, 'close');
    this.#opened = once(this.#child, 'message');
  }

  async ask<S extends keyof StepResults>(step: S): Promise<StepResults[S]> {
    const answer = this.#opened.then(() => {
      this.#child.send(step, () => undefined);
      return once(this.#child, 'message');
    });
    const given = await Promise.race([this.#closed.then(() => undefined), answer]);
    if (given === undefined) throw new Error(`member ${this.#setting.id} has ended: ${this.#log}`);
    return given[0].result;
  }

  /** A metric of the machine, or 0 if it has none yet. */
  async metric(name: string): Promise<number> {
    const headers = { connection: 'close', ...ownAuthorization() };
    const text = await (await fetch(`http://${this.#setting.http}/metrics`, { headers })).text();
    return Number(
      new RegExp(`^coxswain_custom_machine_${name}\\S* (\\S+)`, 'm').exec(text)?.[1] ?? 0,
    );
  }

  async end(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}
