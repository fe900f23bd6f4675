// Applies epoch changes. A site that may have lost its latest writes, as after a restore, begins a
// new epoch. Otherwise it would reuse their dots (site id and revision) for different writes.
import {
  type ClosedEpoch,
  createSiteId,
  type Dot,
  type SiteId,
  siteNameOf,
  type Version,
} from '../../versions/index.ts';
import { withOtherWrites, withOtherWritesInFull } from '../../versions/internal.ts';
import type { KvCommand } from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { DEFAULT_SITE } from '../commands/settings.ts';
import type { KeyHistory } from '../state/history.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';

type EpochCommand = KvCommand & { readonly type: 'epoch' };

export function beginEpoch(state: KvState, command: EpochCommand): void {
  const { cluster, epoch, from } = command;
  const { closed } = state.epochs;
  const site = createSiteId(siteNameOf(from), epoch);
  const isFormer = site === from || closed.some((each) => each.site === site);
  if (state.settings.site !== from || isFormer) return;
  const since = Math.min(command.since, state.revision);
  const ended = withClosed(closed, { site: from, end: since });
  state.epochs = { closed: ended, cluster: cluster === '' ? state.epochs.cluster : cluster };
  state.settings = { ...state.settings, site };
  if (since < state.revision) changeDots(state, { from, site, since, relabel: relabelIn(state) });
}

type Relabel = typeof withOtherWrites;

/** The function that renames the writes behind a merge, under the active machine version. */
export function relabelIn({ machineVersion }: KvState): Relabel {
  return machineVersion < KV_SINCE.longMergeLabels ? withOtherWrites : withOtherWritesInFull;
}

/**
 * Determines the site id after `wanted` was configured. A member that restarts with its original
 * site id does not undo later epochs. The first settings of a cluster close no epoch: until then,
 * each member has the site id that it was started with.
 */
export function configureSite(state: KvState, wanted: SiteId, isFirst: boolean): SiteId {
  const { epochs, revision, settings } = state;
  const { closed } = epochs;
  if (wanted === settings.site) return wanted;
  const name = siteNameOf(wanted);
  const isFormer = wanted === DEFAULT_SITE || closed.some(({ site }) => site === wanted);
  if (isFormer && siteNameOf(settings.site) === name) return settings.site;
  const last = [...closed].reverse().find(({ site }) => siteNameOf(site) === name);
  const site = isFormer && last !== undefined ? last.site : wanted;
  const others = closed.filter((each) => each.site !== site);
  const before = { site: settings.site, end: revision };
  state.epochs = { ...epochs, closed: isFirst ? others : withClosed(others, before) };
  return site;
}

/** Many machines share the default site id, so it never counts as a closed epoch of this site. */
function withClosed(closed: readonly ClosedEpoch[], epoch: ClosedEpoch): readonly ClosedEpoch[] {
  return epoch.site === DEFAULT_SITE ? closed : [...closed, epoch];
}

/** The writes of `from` after the revision `since` become writes of `site`. */
interface EpochChange {
  readonly from: SiteId;
  readonly site: SiteId;
  readonly since: number;
  readonly relabel: Relabel;
}

function changeDots({ hash, histories, log, pins }: KvState, change: EpochChange): void {
  const { since } = change;
  for (const history of histories.values()) {
    if (history.revision <= since) continue;
    const known = knownAt(history, change);
    history.replaceAfter(since, (version) => {
      const changed = withNewDots(version, change, known);
      hash.version(-1, version);
      hash.version(1, changed);
      return changed;
    });
  }
  for (const { tag, version } of pins.all()) {
    const name = nameOf(version);
    const history = histories.get(name);
    if (version.revision <= since || history === undefined) continue;
    pins.put(name, { tag, version: withNewDots(version, change, knownAt(history, change)) });
  }
  log.rehashAfter(since);
}

/** The last write of the old epoch in the key's version vector when that epoch ended, or 0. */
function knownAt(history: KeyHistory, { from, since }: EpochChange): number {
  const then = history.at(since);
  if (then !== undefined) return Math.min(then.stamp.ctx[from] ?? 0, since);
  // Versions that were compacted away count as known.
  return history.oldest.version > 1 ? since : 0;
}

/**
 * Other sites' version vectors may cover lost writes, whose revisions are now reused. They must not
 * count as covering the new writes, so a context is cut back to its value at the end of the epoch.
 */
function withNewDots(version: Version, change: EpochChange, known: number): Version {
  const { from, relabel, since, site } = change;
  const { labels, parents, stamp } = version;
  const isLate = ({ revision, site }: Dot) => site === from && revision > since;
  const isOwn = isLate(stamp.dot);
  const changed = (dot: Dot): Dot | undefined => {
    if (!isLate(dot)) return dot;
    if (isOwn) return { site, revision: dot.revision };
    return known > 0 ? { site: from, revision: known } : undefined;
  };
  const dot = changed(stamp.dot) ?? stamp.dot;
  const ctx: Record<SiteId, number> = { ...stamp.ctx };
  if ((ctx[from] ?? 0) > since) {
    const left = dot.site === from ? Math.max(known, dot.revision) : known;
    if (left > 0) ctx[from] = left;
    else delete ctx[from];
  }
  if (isOwn) ctx[site] = dot.revision;
  return {
    ...version,
    parents: parents.flatMap((parent) => changed(parent) ?? []),
    stamp: { ...stamp, dot, ctx },
    ...(labels === undefined ? {} : { labels: relabel(labels, changed) }),
  };
}
