// The open scans of one member. Each has a view of a `LargeMap`, which keeps the old bytes of every
// page that changes before it is read. So their number and their age are limited.
import { randomUUID } from 'node:crypto';
import type { Cancel } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import type { ScanAnswer, ScanChannel, ScanQuestion } from '../../../http/internal.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { clip } from '../../../lib/clip.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import { MapView, storeOfAnyCopy } from '../../index.ts';
import { type LookDeps, lookAtMachine } from '../core/look-at-machine.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';

export const MAX_SCANS = 16;
export const IDLE_MS = 60_000;
const MAX_AGE_MS = 3_600_000;
/** A reader decodes this much in a millisecond or two. */
const PART_BYTES = 48 * 1024;
/** The reasons why this many scans have expired are kept for their readers. */
const MAX_EXPIRED = 256;
const MAX_PATH = 200;
const NO_ENTRIES = new Uint8Array(0);

interface OpenScan {
  readonly id: string;
  /** How errors name it. */
  readonly title: string;
  readonly view: MapView;
  readonly supervised: SupervisedMachine;
  readonly repairs: number;
  readonly openedMs: number;
  nextPart: number;
  applied: number;
  cancelExpiry: Cancel | undefined;
}

export class ScanViews implements ScanChannel {
  readonly #parts: LookDeps;
  readonly #open = new Map<string, OpenScan>();
  readonly #expired = new Map<string, string>();

  constructor(parts: LookDeps) {
    this.#parts = parts;
    parts.signal.addEventListener('abort', () => {
      for (const scan of this.#open.values()) this.#end(scan);
    });
  }

  async ask(question: ScanQuestion, timeoutMs: number): Promise<ScanAnswer> {
    if (question[0] === 'open') return this.#begin(question[1], question[2], timeoutMs);
    const [step, id, part] = question;
    const scan = this.#open.get(id);
    if (scan === undefined) throw scanEnded(this.#expired.get(id) ?? UNKNOWN);
    if (step === 'read') return this.#read(scan, part);
    if (step === 'keep') this.#keep(scan);
    else this.#end(scan);
    return { scan: id, entries: NO_ENTRIES, isLast: step === 'close', isBusy: false };
  }

  #begin(name: string, path: readonly string[], timeoutMs: number): Promise<ScanAnswer> {
    const look = (supervised: SupervisedMachine) => this.#read(this.#takeView(supervised, path), 0);
    return lookAtMachine(this.#parts, name, timeoutMs, look);
  }

  #takeView(supervised: SupervisedMachine, path: readonly string[]): OpenScan {
    const { applied, clock } = this.#parts;
    const { machine, name, repairs } = supervised;
    const title = `${clip(['state', ...path].join('.'), MAX_PATH)} of the machine '${name}'`;
    const store = storeOfAnyCopy(Object(path.reduce(fieldOf, machine.state)));
    if (store === undefined) throw invalidArgument(`scan: ${title} is not a LargeMap`);
    if (this.#open.size >= MAX_SCANS) throw tooMany(title);
    const scan: OpenScan = {
      id: randomUUID(),
      title,
      view: new MapView(store, undefined),
      supervised,
      repairs,
      openedMs: clock.now(),
      nextPart: 0,
      applied: applied(),
      cancelExpiry: undefined,
    };
    this.#open.set(scan.id, scan);
    return scan;
  }

  #read(scan: OpenScan, part: number): ScanAnswer {
    const refusal = refusalOf(scan, part);
    if (refusal !== undefined) {
      this.#end(scan);
      throw refusal;
    }
    const entries = scan.view.read(PART_BYTES);
    const isLast = scan.view.isAtEnd;
    const before = scan.applied;
    scan.applied = this.#parts.applied();
    scan.nextPart++;
    if (isLast) this.#end(scan);
    else this.#keep(scan);
    return { scan: scan.id, entries, isLast, isBusy: scan.applied > before };
  }

  #keep(scan: OpenScan): void {
    const { clock } = this.#parts;
    const leftMs = Math.max(0, Math.ceil(scan.openedMs + MAX_AGE_MS - clock.now()));
    const why = leftMs <= IDLE_MS ? 'has taken over an hour' : 'was not read for a minute';
    scan.cancelExpiry?.();
    scan.cancelExpiry = clock.after(Math.min(leftMs, IDLE_MS), () => {
      this.#end(scan);
      this.#expired.set(scan.id, `the scan of ${scan.title} ${why}, so its view was dropped`);
      const [oldest = ''] = this.#expired.keys();
      if (this.#expired.size > MAX_EXPIRED) this.#expired.delete(oldest);
    });
  }

  #end(scan: OpenScan): void {
    scan.cancelExpiry?.();
    scan.view.release();
    this.#open.delete(scan.id);
  }
}

const UNKNOWN =
  'this member has no view for the scan: it has restarted, or a load balancer has chosen ' +
  'another member';

function fieldOf(parent: unknown, field: string): unknown {
  return isPlainObject(parent) && Object.hasOwn(parent, field) ? parent[field] : undefined;
}

function refusalOf(scan: OpenScan, part: number): CoxswainError | undefined {
  const { nextPart, repairs, supervised, title } = scan;
  if (part !== nextPart) return scanEnded(`a part of ${title} was lost, or was asked for twice`);
  if (supervised.may.answer && supervised.repairs === repairs) return undefined;
  const message = `scan: ${title} may have diverged on this member; discard what was read`;
  return new CoxswainError('ERR_DIVERGED', message, { outcome: 'not-applied', retryable: true });
}

function scanEnded(why: string): CoxswainError {
  return new CoxswainError('ERR_SCAN_ENDED', `${why}. Begin a new scan`, { retryable: true });
}

function tooMany(title: string): CoxswainError {
  const message =
    `scan: ${title} cannot be read, because ${MAX_SCANS} scans are open on this member. Read ` +
    'each scan to its end, or leave its loop';
  return new CoxswainError('ERR_QUEUE_FULL', message, { outcome: 'not-applied', retryable: true });
}
