// The member in the process that has the lock of a shared folder, from its start to its end.
import type { CoxswainError } from '../../errors.ts';
import { backgroundClock, pause, systemClock, untilClosing } from '../../host/index.ts';
import type { ApiHandler } from '../../http/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { MemberBackend } from '../member/member-backend.ts';
import { takenPort } from '../member/ports.ts';
import { systemHost } from '../member/system-host.ts';
import type { ClusterSettings } from '../options/settings.ts';
import type { OptionPrints } from './option-prints.ts';
import { HEARTBEAT_MS, type HolderPhase, type Holding } from './process-state.ts';
import { ShortLog } from './short-log.ts';
import { type SocketFolder, tryLock } from './socket-folder.ts';

export interface HeldMemberParts {
  readonly settings: ClusterSettings & { readonly folder: string };
  readonly options: OptionPrints;
  readonly sockets: Pick<SocketFolder, 'checkAnnounced'>;
  readonly phaseChanged: () => void;
}

/** The system frees the locks and ports of a killed process one by one. */
const PORT_ATTEMPTS = 6;
const PORT_DELAYS = { firstMs: 20, maxMs: 500 };
const BLOCKED_MS = 250;
/** Requests that other processes have passed on get this long to end, before the member closes. */
const REQUESTS_GRACE_MS = 300;

export class HeldMember {
  member: MemberBackend | undefined;
  readonly #parts: HeldMemberParts;
  #phase: HolderPhase = 'opening';
  #api: ApiHandler | undefined;
  #log: ShortLog | undefined;
  #requests = 0;
  #requestsEnded: AbortController | undefined;

  constructor(parts: HeldMemberParts) {
    this.#parts = parts;
  }

  get phase(): HolderPhase {
    return this.#phase;
  }

  get state(): Holding {
    const { member, phase } = this;
    return {
      phase,
      obstacle: member === undefined || phase === 'leaving' ? this.#explain() : member.obstacle,
      stateObstacle: member?.member.stateObstacle,
      hasStoredState: member?.hasStoredState === true,
      versions: member?.member.machine.versions ?? [],
      options: this.#parts.options,
    };
  }

  /** The handler for the calls of all processes. Undefined while there is no node. */
  get api(): ApiHandler | undefined {
    if (this.#phase !== 'leaving') this.#api ??= this.member?.createSharingHandler();
    return this.#api;
  }

  /** Resolves when `signal` has aborted and the member is closed. Rejects with its fault. */
  async run(signal: AbortSignal): Promise<void> {
    const member = await this.#open(signal);
    if (member === undefined) return;
    this.member = member;
    this.#enter('open');
    member.member.proposer.ready({}).then(
      () => this.#prepared(member),
      () => undefined,
    );
    const faults = () => Promise.race([member.fault, this.#upkeep(signal)]);
    const fault = await untilClosing(signal, faults).catch(() => undefined);
    if (fault === undefined) await this.#log?.beforeLeaving();
    await this.#close(member);
    if (fault !== undefined) throw fault;
  }

  /** Delays closing until `ended`. */
  serve(ended: Promise<unknown>): void {
    this.#requests++;
    void ended.then(() => --this.#requests === 0 && this.#requestsEnded?.abort());
  }

  /** Resolves with undefined if `signal` aborts while the folder or a port is in use. */
  async #open(signal: AbortSignal): Promise<MemberBackend | undefined> {
    const { settings } = this.#parts;
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        return await MemberBackend.open(settings, systemHost(settings));
      } catch (error) {
        if (!isInUse(error as CoxswainError) || failures === PORT_ATTEMPTS) throw error;
      }
      await pause(systemClock, retryDelayMs(failures, PORT_DELAYS, 1), signal);
      if (await this.#awaitFolder(signal)) failures = 0;
    }
    return undefined;
  }

  /** A reload that turns `shared` on starts this process first. Resolves with true if it waited. */
  async #awaitFolder(signal: AbortSignal): Promise<boolean> {
    const { folder, logger } = this.#parts.settings;
    for (let hasWaited = false; ; hasWaited = true) {
      const lock = await tryLock(folder);
      await lock?.close();
      if (lock !== undefined || signal.aborted) {
        this.#enter('opening');
        return hasWaited;
      }
      this.#enter('blocked');
      if (!hasWaited) logger.warn({}, this.#explain());
      await pause(systemClock, BLOCKED_MS, signal);
    }
  }

  #prepared({ feed, node }: MemberBackend): void {
    if (this.#phase !== 'open' || node === undefined) return;
    const { logger, node: options } = this.#parts.settings;
    // A host that has set this has said how long its log may be.
    const isOurs = options.snapshot?.everyEntries === undefined;
    if (isOurs) this.#log = new ShortLog(node, feed, systemClock, logger);
    this.#enter('prepared');
  }

  /** Resolves with an error if nobody can reach the member: it must not keep the folder. */
  async #upkeep(signal: AbortSignal): Promise<Error | undefined> {
    for (;;) {
      await pause(backgroundClock, HEARTBEAT_MS, undefined);
      if (this.#phase === 'leaving') return undefined;
      void this.#log?.step(signal);
      const error = await this.#parts.sockets.checkAnnounced();
      if (error !== undefined) return error;
    }
  }

  async #close(member: MemberBackend): Promise<void> {
    this.#enter('leaving');
    this.#api?.close();
    member.beginClosing();
    this.#requestsEnded = new AbortController();
    if (this.#requests > 0) await pause(systemClock, REQUESTS_GRACE_MS, this.#requestsEnded.signal);
    await member.close();
  }

  #enter(phase: HolderPhase): void {
    if (phase === this.#phase) return;
    this.#phase = phase;
    this.#parts.phaseChanged();
  }

  #explain(): string {
    if (this.#phase === 'leaving') return `the process ${process.pid} is closing the member`;
    if (this.#phase !== 'blocked') return `the process ${process.pid} is starting the member`;
    return (
      `${this.#parts.settings.folder} is open in a process without the option shared, or in a ` +
      'tool. The member starts here when that one has closed it'
    );
  }
}

function isInUse(error: CoxswainError): boolean {
  return error.code === 'ERR_STORE_LOCKED' || takenPort(error) !== undefined;
}
