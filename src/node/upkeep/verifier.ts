// The leader's part in finding state machines that have diverged: it decides when a `verify` entry
// is logged, and what that entry says. divergence.ts is the part of each member.
import type { MemberId } from '../../contracts/index.ts';
import { type DigestAt, type DigestComparison, encodeVerify } from '../../formats/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { AppliedPoint } from '../machine/applied-point.ts';
import { DigestReports } from './digest-reports.ts';
import type { OwnEntries } from './own-entries.ts';
import type { Upgrades } from './upgrades.ts';

export interface VerifierParts {
  readonly state: RaftState;
  readonly entries: Pick<OwnEntries, 'isUnderWay' | 'log' | 'stepDown'>;
  readonly options: { readonly verifyContinuously: boolean; readonly verifyEveryEntries: number };
  readonly applied: Pick<AppliedPoint, 'index'>;
  /** While members run code of several versions their digests cannot be compared. */
  readonly upgrades: Pick<Upgrades, 'isMixed'>;
}

/** After a digest, the leader lets this many times its duration pass before the next one. */
const PAUSE_FACTOR = 20;
/** A smaller `verifyEveryEntries` asks for frequent comparisons, and is followed exactly. */
const PACED_FROM_ENTRIES = 10_000;
/** The shortest time between two comparisons that `verifyContinuously` asks for. */
const CONTINUOUS_MS = 500;

export class Verifier {
  readonly #parts: VerifierParts;
  /** Digests that were reported since this member leads. They are compared. */
  readonly #reports = new DigestReports();
  /** Digests from all times, for the events that people read. */
  readonly #heard = new DigestReports();
  /** The last `verify` entry that was applied. */
  #last = 0;
  /** Comparisons up to this entry are finished. */
  #settled = 0;
  #lastEqual = 0;
  /** The latest digest of a majority. Members that were away compare themselves with it. */
  #known: DigestComparison | undefined;
  /** When a difference was first seen; undefined while there is none. */
  #unequalMs: number | undefined;
  /** No ordinary comparison begins before this time. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** The state after this entry is in doubt, until a later `verify` entry is applied. */
  #doubted = -1;
  /**
   * A doubt may cut one pause short. The next pause then begins when that one would have ended, so
   * digests keep to their share of the time however often results differ.
   */
  #borrowedUntilMs = Number.NEGATIVE_INFINITY;
  /** When a `verify` entry was last logged, or was due and could not be. */
  #triedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: VerifierParts) {
    this.#parts = parts;
  }

  /** A `verify` entry is applied. The next leader continues from what it says. */
  logged(index: number, compared: DigestComparison | undefined): void {
    this.#last = index;
    if (compared === undefined) return;
    this.#lastEqual = Math.max(this.#lastEqual, compared.lastEqual);
    if (compared.digest !== undefined) this.#know(compared);
    // The diverged members are named in this entry, so earlier digests need no further comparison.
    if (isVerdict(compared)) this.#settled = Math.max(this.#settled, index - 1);
  }

  /** A digest of a large state must not take more of a busy cluster's time than its commands. */
  digested(tookMs: number): void {
    const startMs = Math.max(this.#parts.state.now, this.#borrowedUntilMs);
    if (tookMs > 0) this.#pausedUntilMs = startMs + (1 + PAUSE_FACTOR) * tookMs;
  }

  /** With `verifyContinuously`: the state after entry `index` should be compared soon. */
  urge(index: number): void {
    this.#doubted = Math.max(this.#doubted, index);
  }

  /** A comparison is due at once. */
  hurry(): void {
    this.#pausedUntilMs = Number.NEGATIVE_INFINITY;
    this.#last = Number.NEGATIVE_INFINITY;
  }

  /** The known digests before entry `index`, by member. */
  digestsAt(index: number): Readonly<Record<MemberId, string>> {
    return this.#heard.at(index);
  }

  receive(from: MemberId, digests: readonly DigestAt[]): void {
    this.#heard.add(from, digests);
    const { id, leading } = this.#parts.state;
    const progress = leading?.progress.get(from);
    const isKnown = from === id || (progress !== undefined && !progress.stranger);
    if (leading === undefined || !isKnown) return;
    this.#reports.add(from, digests);
    // A late member judges itself at the next entry, which an idle cluster would never log.
    const known = this.#known;
    const differs = ({ digest, index }: DigestAt) =>
      index === known?.index && digest !== known.digest;
    if (digests.some(differs)) this.urge(known?.index ?? 0);
  }

  nextExpiry(): number {
    if (this.#unequalMs === undefined) {
      return this.#parts.options.verifyContinuously
        ? this.#continuousDueMs()
        : Number.POSITIVE_INFINITY;
    }
    return this.#unequalMs + this.#parts.state.options.heartbeatMs;
  }

  expire(nowMs: number): void {
    if (nowMs < this.nextExpiry()) return;
    const wasUnequal = this.#unequalMs !== undefined;
    this.check(nowMs);
    if (wasUnequal) this.#unequalMs = undefined;
    else this.#triedMs = nowMs;
  }

  stepDown(): void {
    this.#unequalMs = undefined;
    this.#doubted = -1;
    this.#reports.clear();
    this.#parts.entries.stepDown();
  }

  /** Logs a `verify` entry when it is due, or when a member has diverged. */
  check(nowMs: number = this.#parts.state.now): void {
    const { applied, entries, options, state, upgrades } = this.#parts;
    if (state.role !== 'leader' || entries.isUnderWay) return;
    // First the entries of earlier leaders must be applied, with what they have found.
    if (applied.index < (state.log.runs.at(-1)?.from ?? 0)) return;
    if (upgrades.isMixed) this.#forget();
    const verdict = this.#findVerdict();
    const every = options.verifyEveryEntries;
    const isPaused = every >= PACED_FROM_ENTRIES && state.now < this.#pausedUntilMs;
    const isContinuous = nowMs >= this.#continuousDueMs() && !upgrades.isMixed;
    const isTime = isContinuous || (applied.index - this.#last >= every && !isPaused);
    // While a difference is being examined, an ordinary entry would let that member judge itself.
    if (verdict === undefined && (!isTime || this.#unequalMs !== undefined)) return;
    this.#unequalMs = undefined;
    this.#triedMs = nowMs;
    if (isContinuous) this.#borrowedUntilMs = this.#pausedUntilMs;
    entries.log(encodeVerify(verdict ?? this.#ordinary()));
  }

  /** When `verifyContinuously` wants the next comparison; Infinity while the cluster is idle. */
  #continuousDueMs(): number {
    const { applied, options, state } = this.#parts;
    if (!options.verifyContinuously || state.role !== 'leader') return Number.POSITIVE_INFINITY;
    const isDoubted = this.#doubted >= this.#last;
    if (!isDoubted && applied.index <= this.#last) return Number.POSITIVE_INFINITY;
    const allowedMs = isDoubted ? this.#borrowedUntilMs : this.#pausedUntilMs;
    return Math.max(this.#triedMs + CONTINUOUS_MS, allowedMs);
  }

  #findVerdict(): DigestComparison | undefined {
    const { config } = this.#parts.state;
    for (const index of this.#reports.above(this.#settled)) {
      const found = this.#reports.find(config, index);
      if (found.type === 'pending') continue;
      const { digest } = found;
      const lastEqual = this.#lastEqual;
      if (found.type === 'unequal') {
        if (!this.#isSure()) return undefined;
        return { index, lastEqual, digest, odd: found.odd };
      }
      this.#know({ index, lastEqual, digest, odd: [] });
      if (!found.isWhole) continue;
      this.#settled = index;
      this.#lastEqual = Math.max(lastEqual, index);
    }
    return undefined;
  }

  /** Ignores all digests so far. */
  #forget(): void {
    this.#settled = this.#parts.applied.index;
    this.#known = undefined;
  }

  /**
   * A member that was just started with newer code may report its digests before its version. So a
   * difference counts only after a heartbeat.
   */
  #isSure(): boolean {
    const { now } = this.#parts.state;
    this.#unequalMs ??= now;
    return now >= this.nextExpiry();
  }

  #know(compared: DigestComparison): void {
    if (compared.index >= (this.#known?.index ?? 0)) this.#known = { ...compared, odd: [] };
  }

  #ordinary(): DigestComparison | undefined {
    const known = this.#known;
    if (known === undefined) return undefined;
    return { ...known, lastEqual: Math.min(this.#lastEqual, known.index - 1) };
  }
}

/** True when the comparison has found a difference. */
export function isVerdict({ digest, odd }: DigestComparison): boolean {
  return digest === undefined || odd.length > 0;
}
