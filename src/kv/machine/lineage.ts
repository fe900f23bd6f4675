// Applies the rules of `versions/lineage`: begins this site's runs, takes the runs of other sites,
// and renames the dots of a run that has become an epoch. From machine version 16 on.
import { splitVersion } from '../../conflicts/internal.ts';
import type { ApplyContext } from '../../contracts/index.ts';
import type { SiteId } from '../../versions/index.ts';
import {
  createRunId,
  isRoot,
  type LineageChange,
  type Lines,
  NO_LINEAGE,
  raisedLines,
  reconcile,
  runAt,
  type Split,
  splitVector,
  taggedHash,
  withHeads,
  withRun,
} from '../../versions/internal.ts';
import type { KvCommand } from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { DEFAULT_SITE } from '../commands/settings.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { beginEpoch } from './epochs.ts';
import { configure } from './operator-commands.ts';
import { restamp } from './restamp.ts';

type SiteCommand = Extract<KvCommand, { type: 'configure' | 'epoch' | 'restamp' }>;

/**
 * Is called before anything else that an entry changes. Every start of a site begins a term, and so
 * does a step of the leader's clock.
 */
export function beginEntry(state: KvState, context: ApplyContext): void {
  const isSameRun = state.term === context.term && state.machineVersion === context.machineVersion;
  state.begin(context);
  if (!isSameRun) beginRun(state, context, state.revision);
}

/** Applies a command that may give the site another id. */
export function changeSite(state: KvState, command: SiteCommand, context: ApplyContext): void {
  if (command.type === 'configure' && command.lineage !== undefined) {
    changeLineage(state, command.lineage, context);
    return;
  }
  const { adopted, epochs, revision, settings } = state;
  if (command.type === 'configure') configure(state, command);
  else if (command.type === 'epoch') beginEpoch(state, command);
  else restamp(state, command);
  // Until the first settings are logged, each member has the site id that it was started with.
  const isUnused = adopted.count === 0 && revision === 0 && epochs.closed.length === 0;
  if (isUnused && command.type === 'configure') state.lineage = NO_LINEAGE;
  else if (state.settings.site === settings.site) return;
  const { closed } = state.epochs;
  const end = closed.findLast(({ site }) => site === settings.site)?.end;
  closeLine(state, settings.site, end ?? 0);
  // The new run takes the writes that a new epoch has renamed.
  const since = closed.reduce((last, epoch) => Math.max(last, epoch.end), end ?? revision);
  beginRun(state, context, since);
}

/** Changes the lines in place: a hub must not copy those of all its devices for each batch. */
export function raiseHeads({ lineage }: KvState, heads: Lines): void {
  Object.assign(lineage.lines, raisedLines(lineage.lines, heads));
}

/** Repeating a change renames nothing, so a new leader may safely propose it again. */
function changeLineage(state: KvState, change: LineageChange, context: ApplyContext): void {
  const { heads = {}, isAnnounced, lines: theirs = {}, seed } = change;
  const { revision: at, settings } = state;
  if (seed !== undefined) beginRun(state, context, at, seed);
  const { lineage } = state;
  const own = lineage.lines[settings.site];
  if (own === undefined) return;
  const before = { ...withHeads(lineage.lines, heads), [settings.site]: { ...own, head: at } };
  const { lines, splits } = reconcile(before, theirs, settings.site);
  const stored = splits.map((split) => ({ ...split, at, ...(isAnnounced && { isAnnounced }) }));
  state.lineage = { lines, splits: [...lineage.splits, ...stored] };
  for (const split of splits) {
    renameDots(state, split);
    state.knowledge.split(split);
    renameEpochs(state, split);
  }
}

/**
 * The history hash that other sites see. It names the last run that this site had begun before
 * `revision`, under any of its ids, so neither a split nor a change of name changes the hash.
 */
export function historyHashAt(state: KvState, revision: number): number | undefined {
  const { epochs, lineage, log, settings } = state;
  const hash = log.hashes?.at(revision);
  if (hash === undefined) return undefined;
  let latest = runAt(lineage.lines[settings.site], revision);
  for (const { end, site } of epochs.closed) {
    // Beyond its end, the line of a closed epoch has the runs of another copy.
    const run = runAt(lineage.lines[site], Math.min(end, revision));
    if (run[0] > latest[0] || isRoot(latest)) latest = run;
  }
  return taggedHash(hash, latest);
}

/** `context.random` would be useless for the id, because a restored site repeats its numbers. */
function beginRun(state: KvState, context: ApplyContext, since: number, seed = ''): void {
  const { checksum, lineage, machineVersion, settings } = state;
  const { site } = settings;
  if (machineVersion < KV_SINCE.lineage || site === DEFAULT_SITE) return;
  const { index, term, timeMs, wallMs = timeMs } = context;
  const line = lineage.lines[site];
  const text = [site, line?.runs.at(-1), index, term, timeMs, wallMs, seed].join();
  const id = createRunId(wallMs, checksum(Buffer.from(text), 0n));
  const next = withRun(line, [since, id, historyHashAt(state, since) ?? 0]);
  state.lineage = { ...lineage, lines: { ...lineage.lines, [site]: next } };
}

/** The site has no dot with the id `site` after `end`. */
function closeLine(state: KvState, site: SiteId, end: number): void {
  const { [site]: line, ...others } = state.lineage.lines;
  if (line === undefined) return;
  const runs = line.runs.filter(([since], at) => at === 0 || since < end);
  const closed = { head: Math.max(end, runs[0]?.[0] ?? 0), runs };
  const isEmpty = closed.head === 0 && runs.every(isRoot);
  state.lineage = { ...state.lineage, lines: isEmpty ? others : { ...others, [site]: closed } };
}

/** The history hashes stay as they are, because peers and readers have stored them. */
function renameDots(state: KvState, split: Split): void {
  const { hash, histories, log, pins, revision, tombstones } = state;
  for (const history of histories.knowingAfter(split.from, split.since)) {
    history.replaceAfter(0, (version) => {
      const changed = splitVersion(version, split);
      hash.version(-1, version);
      hash.version(1, changed);
      return changed;
    });
  }
  for (const { tag, version } of pins.all()) {
    pins.put(nameOf(version), { tag, version: splitVersion(version, split) });
  }
  // No hash follows the last revision, so this only drops the versions that the log has cached.
  log.rehashAfter(revision);
  const { forgotten } = tombstones;
  // The caps are dropped, because they would not hold for the renamed dots.
  tombstones.forgotten = {
    revision: forgotten.revision,
    known: splitVector(forgotten.known, split),
  };
}

/** The run may be one of this site, in its present epoch or in a closed one. */
function renameEpochs(state: KvState, { from, since, to }: Split): void {
  const { epochs, settings } = state;
  const trunk = { site: from, end: since };
  const closed = epochs.closed.flatMap((epoch) => {
    return epoch.site === from && epoch.end > since ? [trunk, { ...epoch, site: to }] : epoch;
  });
  state.epochs = { ...epochs, closed: settings.site === from ? [...closed, trunk] : closed };
  if (settings.site === from) state.settings = { ...settings, site: to };
}
