// Makes sure that one of the processes that share a folder runs its member. Each runs this loop:
//
//   ask the holder ── it answers ── follow it: ask again, by long polling
//        └─ no answer ── ask all others ── this is the newest ── lock ── run the member
//                                 └─ another is, or has the lock: ask again soon
//
// Only the lock decides who may run the member, and the system frees it when its process ends. So a
// holder that is frozen is never displaced: it could wake up in the middle of a write.
import type { FolderLock } from '../../disk/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { pause, systemClock, Waits } from '../../host/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { chooseSuccessor } from '../rules/index.ts';
import { HeldMember, type HeldMemberParts } from './held-member.ts';
import {
  compareOptions,
  type OptionPrints,
  printOptions,
  requireVersions,
} from './option-prints.ts';
import {
  askProcess,
  HEARTBEAT_MS,
  type HolderPhase,
  type Holding,
  type ProcessState,
} from './process-state.ts';
import type { SocketFolder } from './socket-folder.ts';

const SILENT_MS = HEARTBEAT_MS + 1000;
/** A process that is frozen, or too busy to answer within this time, is passed over. */
const ANSWER_MS = 500;
/** After this time without a holder, the processes log why, and no longer wait in line. */
const VACANT_MS = 3000;
const DELAYS = { firstMs: 5, maxMs: 200 };
/** If all processes are closing, the holder stays this long, which saves them a takeover each. */
const LAST_OUT_MS = 1000;
const TAKEOVER = 'another process is taking over the member';

export class Succession {
  /** Is checked again whenever something below has changed. */
  readonly waits: Waits = new Waits(systemClock);
  /** Exists while this process has the lock. */
  held: HeldMember | undefined;
  isClosing = false;
  /** True once a member has run, or it is known why none does. */
  isSettled = false;
  /** True once a member has taken writes. */
  wasPrepared = false;
  readonly #settings: HeldMemberParts['settings'];
  readonly #sockets: SocketFolder;
  readonly #options: OptionPrints;
  readonly #stopping = new AbortController();
  /** The last answer of another process that holds the folder. */
  #followed: Holding | undefined;
  /** The name of the last holder whose options were compared. */
  #checked: string | undefined;
  /** Why no member answers, once that has lasted. */
  #trouble: string | undefined;
  /** Why the folder has refused the code of this process. */
  #outdated: Error | undefined;
  #vacantSinceMs: number | undefined;
  #attempts = 0;

  constructor(settings: HeldMemberParts['settings'], sockets: SocketFolder) {
    this.#settings = settings;
    this.#sockets = sockets;
    this.#options = printOptions(settings);
  }

  get state(): ProcessState {
    const { name, order } = this.#sockets;
    const canHold = this.#outdated === undefined && !this.#stopping.signal.aborted;
    const { isClosing } = this;
    return { name, order, pid: process.pid, canHold, isClosing, holding: this.held?.state };
  }

  /** Undefined while no holder answers. */
  get holding(): Holding | undefined {
    return this.held?.state ?? this.#followed;
  }

  /** Is cheaper than `holding`. */
  get phase(): HolderPhase | undefined {
    return (this.held ?? this.#followed)?.phase;
  }

  /** True if the member is missing, and no takeover is under way. */
  get isStuck(): boolean {
    return this.#trouble !== undefined || this.phase === 'blocked';
  }

  /** Why the member is not ready. */
  get obstacle(): string | undefined {
    const { holding } = this;
    return holding === undefined ? (this.#trouble ?? TAKEOVER) : holding.obstacle;
  }

  /** Resolves after `stop`, when the lock is free. Rejects with a fault that ends this process. */
  async run(): Promise<void> {
    const { signal } = this.#stopping;
    try {
      while (!signal.aborted) {
        const question = { after: this.#followed?.phase, timeoutMs: SILENT_MS, signal };
        const answer = await askProcess(this.#sockets.holderPath, question);
        if (signal.aborted) return;
        if (typeof answer === 'object' && answer.holding) this.#follow(answer, answer.holding);
        else await this.#contend(answer === 'silent');
      }
    } finally {
      this.#stopping.abort();
      this.#followed = undefined;
    }
  }

  /** It never rejects. */
  async stop(): Promise<void> {
    const untilMs = systemClock.now() + LAST_OUT_MS;
    while (this.held?.phase === 'prepared' && systemClock.now() < untilMs) {
      const others = await this.askOthers().catch(() => []);
      if (chooseSuccessor(others)?.isClosing !== true) break;
      await pause(systemClock, DELAYS.firstMs * 4, undefined);
    }
    this.#stopping.abort();
  }

  /** Resolves with the states of those that answer. The holder removes leftover sockets. */
  async askOthers(): Promise<readonly ProcessState[]> {
    const sockets = this.#sockets;
    const ask = async (name: string) => {
      const answer = await askProcess(sockets.pathOf(name), { timeoutMs: ANSWER_MS });
      if (answer === 'refused' && this.held !== undefined) await sockets.remove(name);
      return typeof answer === 'object' ? [answer] : [];
    };
    return (await Promise.all((await sockets.others()).map(ask))).flat();
  }

  #follow({ name, pid }: ProcessState, holding: Holding): void {
    const { logger } = this.#settings;
    const isRunning = holding.phase === 'open' || holding.phase === 'prepared';
    // Later, a newer release may raise a version. This process then goes on until it is stopped.
    if (isRunning && this.#checked === undefined) requireVersions(this.#settings, holding.versions);
    if (isRunning && this.#checked !== name) {
      const differing = compareOptions(this.#options, holding.options, pid).join(', ');
      const message =
        `these options differ from those of the process ${pid}, which runs the member: ` +
        `${differing}. Those of this process take effect only if it takes over`;
      if (differing !== '') logger.warn({ holder: pid }, message);
      this.#checked = name;
    }
    if (this.#trouble !== undefined)
      logger.info({ holder: pid, recovered: true }, 'the member answers again');
    this.#followed = holding;
    this.#changed();
  }

  async #contend(isSilent: boolean): Promise<void> {
    const { signal } = this.#stopping;
    this.#vacantSinceMs ??= systemClock.now();
    const isOverdue = systemClock.now() - this.#vacantSinceMs >= VACANT_MS;
    // One missed answer is no outage yet: the holder may be starting a large member.
    if (!isSilent || this.#attempts > 0) this.#followed = undefined;
    const others = await this.askOthers();
    const local = this.state;
    const successor = chooseSuccessor([local, ...others]);
    if (successor === local || (isOverdue && local.canHold)) {
      const lock = await this.#sockets.tryLock();
      if (lock !== undefined) return this.#hold(lock);
    }
    if (isOverdue || (isSilent && this.#attempts > 0)) await this.#report(isSilent, successor);
    await pause(systemClock, retryDelayMs(++this.#attempts, DELAYS, 1), signal);
  }

  async #hold(lock: FolderLock): Promise<void> {
    const settings = this.#settings;
    const sockets = this.#sockets;
    const phaseChanged = () => this.#changed();
    const held = new HeldMember({ settings, sockets, options: this.#options, phaseChanged });
    const isTakeover = this.#checked !== undefined;
    this.held = held;
    this.#followed = undefined;
    try {
      await sockets.announce();
      this.#changed();
      settings.logger.info(
        { isTakeover },
        'this process runs the member of the shared data directory',
      );
      // The next call reports a folder that cannot be read.
      this.askOthers().catch(() => undefined);
      await held.run(this.#stopping.signal);
    } catch (error) {
      if (!isTakeover || (error as CoxswainError).code !== 'ERR_VERSION_UNSUPPORTED') throw error;
      this.#outdated = error as Error;
      const message =
        'this process cannot run the member, and leaves that to one with a newer build';
      settings.logger.warn({ err: error }, message);
    } finally {
      await lock.close();
      this.held = undefined;
      this.waits.look();
    }
  }

  /** A holder has answered, or the member in this process has entered another phase. */
  #changed(): void {
    const { phase } = this;
    this.#trouble = undefined;
    this.#vacantSinceMs = undefined;
    this.#attempts = 0;
    this.isSettled ||= phase !== 'opening' && phase !== 'leaving';
    this.wasPrepared ||= phase === 'prepared';
    this.waits.look();
  }

  async #report(isSilent: boolean, successor: ProcessState | undefined): Promise<void> {
    const { folder, logger } = this.#settings;
    const holder = `the process ${(await this.#sockets.holderPid()) ?? 'with the lock'}`;
    const trouble = isSilent
      ? `${holder} holds ${folder}, but does not answer. It may be paused, or busy. No other ` +
        'process takes over until it ends'
      : successor === undefined
        ? `no process can run the member of ${folder}: ${this.#outdated?.message}`
        : `${folder} is locked, but its holder cannot be reached. The last one was ${holder}. ` +
          'Its socket may have been deleted, or it may run on another host';
    if (trouble !== this.#trouble) logger.warn({}, trouble);
    this.#trouble = trouble;
    this.isSettled = true;
    this.waits.look();
  }
}
