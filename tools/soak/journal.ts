// What the processes of a soak test write down, and what the judge reads. It uses nothing from src.
//
// The data must stay bounded, so the cluster cannot keep a record of each call. Instead, every
// process copies each version of a key, and each event and payment, to its journal, before the
// cluster forgets it. Together the journals have the whole history.

import type { Call, Ending } from '../processes/calls.ts';
import { journalOf, readLines, type Stamped } from '../processes/journal.ts';

/** The namespace of all keys. */
export const NAMESPACE = 'soak';

/** The value of a key. Each kind of call sets the fields that it needs. */
export interface Value {
  /** The call that has written it. */
  readonly id: string;
  /** Transactions move money between keys, so all balances add up to 0. */
  readonly balance?: number;
  readonly token?: number;
  readonly dueMs?: number;
}

export interface KeyVersion {
  readonly key: string;
  /** It counts the writes of this key. */
  readonly version: number;
  readonly revision: number;
  readonly value: Value;
}

export interface MachineEvent {
  /** It counts the events of the machine. */
  readonly number: number;
  readonly kind: 'command' | 'set-timer' | 'cancel-timer' | 'fire' | 'send' | 'delivered';
  /** The version of the machine that has recorded it. */
  readonly version: number;
  /** The call that has caused it, or has set its timer or sent its message. */
  readonly id: string;
  readonly timeMs: number;
  /** Its `context.index`: at least the index of its log entry, which several steps can share. */
  readonly index: number;
  /** For `set-timer`. */
  readonly delayMs?: number;
  /** For `cancel-timer`: the id of the call that has set the timer, if the timer was pending. */
  readonly cancelled?: string | undefined;
  /** For `delivered`: what the handler has returned. */
  readonly receipt?: string;
}

export interface Payment {
  /** It counts the payments of the ledger. */
  readonly number: number;
  readonly id: string;
  readonly from: number;
  readonly to: number;
  readonly cents: number;
  /** The balance of `from` after the debit. */
  readonly left: number;
  readonly receipt: string;
}

/** One read of the ledger: its balances after `count` payments, and the latest of those. */
export interface Statement {
  readonly count: number;
  readonly balances: readonly number[];
  readonly payments: readonly Payment[];
}

/** When the restored backup began, or the target of a point-in-time restore. */
export interface RestorePoint {
  readonly backupMs?: number;
  readonly until?: number;
  /** The number of the last event that the archive has in an entry before `until`. */
  readonly lastEvent?: number;
  readonly untilMs?: number;
}

/** The last two flip a bit in the snapshot of a member that is running, or is stopped. */
export const SICKNESSES = ['hung-disk', 'full-disk', 'flip-running', 'flip-stopped'] as const;
export const ACTIONS = ['kill', 'stop', 'pause', ...SICKNESSES] as const;

export type Sickness = (typeof SICKNESSES)[number];
export type Action = (typeof ACTIONS)[number];

export const CALL_KINDS = [
  'set',
  'transaction',
  // A write on the condition that the lock is still held.
  'fenced-write',
  // The write that a run of the job returns. Its process never learns the outcome.
  'job-run',
  'command',
  'set-timer',
  'cancel-timer',
  'send',
  // A lone call of the transactional machine, and one of several that are made in one tick.
  'payment',
  'burst',
] as const;

export type CallKind = (typeof CALL_KINDS)[number];

export interface CallDetails {
  readonly kind: CallKind;
  /** The fencing token of a fenced write. */
  readonly token?: number | undefined;
  /** True for a payment that is told to throw halfway. */
  readonly throws?: boolean | undefined;
}

export interface State {
  readonly keys: readonly KeyVersion[];
  /** The latest events of the machine. */
  readonly events: readonly MachineEvent[];
  /** The number of timers and messages that have not ended. */
  readonly pending: number;
  readonly ledger: Statement;
}

export type Measure =
  | 'heapBytes'
  | 'codeBytes'
  | 'externalBytes'
  | 'rssBytes'
  | 'descriptors'
  | 'deletedFiles'
  | 'timers'
  | 'handles'
  | 'sessions'
  | 'snapshotBytes'
  | 'files'
  | 'archiveFiles'
  | 'fileBytes';

export type Measures = Readonly<Partial<Record<Measure, number>>>;

export type Entry =
  | Call<CallDetails>
  | Ending
  /** The process has acquired the lock, for which it has asked at `askedMs`. */
  | { readonly type: 'grant'; readonly token: number; readonly askedMs: number }
  /** One event of the process's watch. */
  | { readonly type: 'watched'; readonly versions: readonly KeyVersion[] }
  /** The process's live query has given `count`, and then it has read the new events. */
  | { readonly type: 'events'; readonly count: number; readonly events: readonly MachineEvent[] }
  /** The result of a confirmed payment. */
  | { readonly type: 'paid'; readonly payment: Payment }
  /** The process's live query has counted `watched` payments, and then it has read the ledger. */
  | { readonly type: 'statement'; readonly watched: number; readonly ledger: Statement }
  /** The sum of all balances in `live`, after a change. */
  | { readonly type: 'live'; readonly total: number }
  /** What the process has at the end. `live` has the values in its `live`. */
  | ({ readonly type: 'state'; readonly live: Readonly<Record<string, Value>> } & State)
  /** What a new cluster has that was restored to that point. */
  | ({ readonly type: 'restored'; readonly point: RestorePoint } & State)
  /** `of` is a process or a folder. */
  | { readonly type: 'sample'; readonly of: string; readonly measures: Measures }
  /** It is written when the signal is sent. `token` is that of a victim which holds the lock. */
  | {
      readonly type: 'fault';
      readonly action: Action;
      readonly target: string;
      readonly victim: string;
      readonly token?: number | undefined;
    }
  /** A handler is about to return this receipt for the message of a call. */
  | { readonly type: 'handled'; readonly id: string; readonly receipt: string }
  /** Every process has been given code with this version of the machines. */
  | { readonly type: 'release'; readonly version: number }
  /** The load has begun, or is about to stop. */
  | { readonly type: 'begin' | 'end' }
  /** Something has failed that must never fail, such as a watch. */
  | { readonly type: 'failure'; readonly message: string };

export type JournalLine = Stamped<Entry>;

export type LineOf<Type> = JournalLine & { readonly type: Type };

export type Journal = (entry: Entry) => void;

export const openJournal = journalOf<Entry>;

export function linesOf<Type extends Entry['type']>(
  journal: readonly JournalLine[],
  type: Type,
): readonly LineOf<Type>[] {
  return journal.filter((line): line is LineOf<Type> => line.type === type);
}

export const readJournals = readLines<Entry>;
