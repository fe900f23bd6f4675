// One member as plain data: the state of the real core, its log, its disk, and what waits for the
// disk. It never changes once it exists; a transition works on a draft of it.
import {
  type Configuration,
  cloneState,
  createConfiguration,
  createState,
  type HardState,
  hashState,
  type KnownMembers,
  type RaftState,
  type WriteEffect,
} from '../../src/raft/index.ts';
import { configurationsOf } from '../../src/testkit/simulator/member/sim-disk.ts';
import type { SimEntry } from '../../src/testkit/simulator/member/sim-entry.ts';
import type { Envelope } from '../../src/testkit/simulator/member/sim-member.ts';
import { EXPLORER_OPTIONS, idOf, type Scope } from './scope.ts';

/** A requested write, with its entries as they were at that moment. */
export interface PendingWrite {
  readonly write: WriteEffect;
  readonly entries: readonly SimEntry[];
}

/** A message that waits for write `after`. */
export interface DeferredMessage {
  readonly after: number;
  readonly envelope: Envelope;
}

/** The number of entries that anybody knew to be committed when the read began. */
export interface OpenRead {
  readonly number: number;
  readonly committed: number;
}

export interface Local {
  readonly at: number;
  readonly state: RaftState;
  /** The log as the core sees it, durable or not. Entry i is at place i - 1. */
  readonly log: readonly SimEntry[];
  readonly hardState: HardState;
  readonly known: KnownMembers;
  /** The durable entries. */
  readonly disk: readonly SimEntry[];
  readonly pending: readonly PendingWrite[];
  readonly held: readonly DeferredMessage[];
  /** How often it has started. Runs without a read do not count. */
  readonly boot: number;
  /** Reads that are not answered yet. */
  readonly reads: readonly OpenRead[];
  /** The end of what its messages have promised. Undefined in a scope without signals. */
  readonly promisedUntilMs: number | undefined;
}

function firstEntry({ learners, members }: Scope): SimEntry {
  const ids = Array.from({ length: members }, (_, at) => idOf(at));
  const incarnations = new Map(ids.map((id) => [id, INCARNATION]));
  const voters = ids.slice(0, members - learners);
  const config = createConfiguration({ voters, learners: ids.slice(voters.length), incarnations });
  return { term: 1, timeMs: 0, size: 0, serial: 0, config };
}

/** No store is ever emptied here, so all members have the same number. */
export const INCARNATION = 2;

/** The voters take part from the start, and no other store is known. */
const NOBODY_MET: KnownMembers = { admitted: true, pins: new Map() };

export function createLocal(at: number, scope: Scope): Local {
  const isNew = at >= scope.members - scope.learners;
  const durable: Durable = {
    at,
    hardState: isNew
      ? { term: 0, votedFor: undefined, commit: 0 }
      : { term: 1, votedFor: undefined, commit: 1 },
    known: NOBODY_MET,
    disk: isNew ? [] : [firstEntry(scope)],
    boot: 1,
  };
  const state = loadState(durable, false);
  const isQuick = (scope.signals ?? 0) > 0;
  state.waivesLease = isQuick;
  const promisedUntilMs = isQuick ? 0 : undefined;
  const log = durable.disk;
  return { ...durable, state, log, pending: [], held: [], reads: [], promisedUntilMs };
}

/** What survives a crash. */
type Durable = Pick<Local, 'at' | 'hardState' | 'known' | 'disk' | 'boot'>;

export function loadState(durable: Durable, restarted: boolean): RaftState {
  const { at, boot, disk, hardState, known } = durable;
  const runs: { from: number; term: number }[] = [];
  for (const [place, { term }] of disk.entries()) {
    if (runs.at(-1)?.term !== term) runs.push({ from: place + 1, term });
  }
  const sizes = disk.map((entry) => entry.size);
  return createState({
    id: idOf(at),
    incarnation: INCARNATION,
    boot,
    known,
    configs: configurationsOf(disk),
    hardState,
    positions: { base: { index: 0, term: 0 }, runs, sizes, lastTimeMs: 0 },
    options: EXPLORER_OPTIONS,
    applied: 0,
    snapshot: undefined,
    repairFrom: 0,
    silentMs: restarted ? EXPLORER_OPTIONS.electionMinMs : 0,
    // No move asks for a read lease. An assumed promise would only hide commits after a restart.
    patienceMs: 0,
    seed: 1,
    now: 0,
  });
}

/** The last configuration in the log, whatever the core considers to be active. */
export function activeConfiguration(log: readonly SimEntry[]): Configuration | undefined {
  return log.findLast(({ config }) => config !== undefined)?.config;
}

/**
 * A text that is equal for two members that will behave in the same way, whatever happens to them.
 */
export function keyOf(local: Local, numberOf: (envelope: Envelope) => number): string {
  const { at, disk, held, log, pending, reads, state } = local;
  const { completed } = state.writes;
  return [
    at,
    hashState(state),
    Math.max((local.promisedUntilMs ?? 0) - state.now, 0),
    entriesText(log),
    hardStateText(local.hardState),
    knownText(local.known),
    entriesText(disk),
    ...pending.map(
      ({ entries, write }) =>
        `w${write.write - completed} ${hardStateText(write.hardState)} ${write.truncateFrom} ` +
        `${write.lastIndex}@${write.lastTerm} ${knownText(write.known)} ${entriesText(entries)}`,
    ),
    ...held.map(({ after, envelope }) => `h${after - completed} ${numberOf(envelope)}`),
    ...reads.map(({ committed, number }) => `r${number} ${committed}`),
  ].join('|');
}

/** The copy on which a transition works. */
export interface Draft {
  readonly at: number;
  state: RaftState;
  log: SimEntry[];
  hardState: HardState;
  known: KnownMembers;
  readonly disk: SimEntry[];
  pending: PendingWrite[];
  held: DeferredMessage[];
  boot: number;
  reads: OpenRead[];
  promisedUntilMs: number | undefined;
}

export function draftOf(local: Local): Draft {
  return {
    at: local.at,
    state: cloneState(local.state),
    log: [...local.log],
    hardState: local.hardState,
    known: local.known,
    disk: [...local.disk],
    pending: [...local.pending],
    held: [...local.held],
    boot: local.boot,
    reads: [...local.reads],
    promisedUntilMs: local.promisedUntilMs,
  };
}

/** A text that is equal for messages with the same contents. */
export function envelopeKey({ entries, from, message, to }: Envelope): string {
  return `${from}${to}${JSON.stringify(message)}${entriesText(entries)}`;
}

function entriesText(entries: readonly SimEntry[]): string {
  return entries.map(entryText).join(',');
}

export function entryText({ config, serial, term }: SimEntry): string {
  return config === undefined ? `${term}.${serial}` : `${term}.${configText(config)}`;
}

const configTexts = new WeakMap<Configuration, string>();

function configText(config: Configuration): string {
  const known = configTexts.get(config);
  if (known !== undefined) return known;
  const { incarnations, joining, learners, outgoing, voters } = config;
  const joins = joining.map(({ id, replaces }) => `${id}${replaces ?? ''}`);
  const lists = [voters, outgoing, learners, joins, [...incarnations].flat()];
  const text = `[${lists.map((list) => list.join('+')).join('/')}]`;
  configTexts.set(config, text);
  return text;
}

function knownText(known: KnownMembers | undefined): string {
  if (known === undefined) return '';
  return `${known.admitted ? 'k' : 'n'}${[...known.pins].join('+')}`;
}

function hardStateText({ commit, term, votedFor }: HardState): string {
  return `${term}${votedFor ?? '-'}${commit}`;
}
