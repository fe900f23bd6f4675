// The epochs of this site. A site that has lost its latest writes, or may have, begins a new epoch:
// it would otherwise give the same dots to other writes.
import {
  type ClosedEpoch,
  createSiteId,
  type Dot,
  type SiteId,
  siteNameOf,
  type Version,
  withOtherWrites,
} from '../../versions/index.ts';
import type { KvCommand } from '../commands/commands.ts';
import { DEFAULT_SITE } from '../commands/settings.ts';
import type { History } from '../state/history.ts';
import { type KvState, nameOf } from '../state/kv-state.ts';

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
  if (since < state.revision) changeDots(state, { from, site, since });
}

/**
 * Which site is in force once `wanted` was configured. A member that is restarted with its first
 * site does not undo the epochs that have begun since. The first settings of a cluster close no
 * site: until then, each member has the one that it was started with.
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

/** Many machines have the default site, so nobody may take their writes for those of this one. */
function withClosed(closed: readonly ClosedEpoch[], epoch: ClosedEpoch): readonly ClosedEpoch[] {
  return epoch.site === DEFAULT_SITE ? closed : [...closed, epoch];
}

/** The writes of `from` after the revision `since` become writes of `site`. */
interface Change {
  readonly from: SiteId;
  readonly site: SiteId;
  readonly since: number;
}

function changeDots({ hash, histories, log, pins }: KvState, change: Change): void {
  const { since } = change;
  for (const history of histories.values()) {
    if (history.revision <= since) continue;
    const known = knownAt(history, change);
    for (const version of history.cutAfter(since)) {
      const changed = withNewDots(version, change, known);
      hash.version(-1, version);
      hash.version(1, changed);
      history.push(changed);
    }
  }
  for (const { tag, version } of pins.all()) {
    const name = nameOf(version);
    const history = histories.get(name);
    if (version.revision <= since || history === undefined) continue;
    pins.put(name, { tag, version: withNewDots(version, change, knownAt(history, change)) });
  }
  log.markAgain(since);
}

/** The last write of the former epoch that the key knew when that ended. 0: it knew none. */
function knownAt(history: History, { from, since }: Change): number {
  const then = history.at(since);
  if (then !== undefined) return Math.min(then.stamp.ctx[from] ?? 0, since);
  // What is no longer stored was known as well.
  return (history.oldest?.version ?? 1) > 1 ? since : 0;
}

/**
 * What other sites say about lost writes must not be taken for knowledge of those that have the
 * same revisions now. So a context only keeps what the key knew when the epoch ended.
 */
function withNewDots(version: Version, { from, site, since }: Change, known: number): Version {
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
    ...(labels === undefined ? {} : { labels: withOtherWrites(labels, changed) }),
  };
}
