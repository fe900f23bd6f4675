// Gives new dots (site id and revision) to the writes that a site made before it had a name. All
// unnamed sites share one site id, so such writes cannot be replicated as they are.
import {
  createSiteId,
  type Dot,
  type SiteId,
  siteNameOf,
  type Version,
} from '../../versions/index.ts';
import type { KvCommand } from '../commands/commands.ts';
import { DEFAULT_SITE } from '../commands/settings.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { beginEpoch, relabelIn } from './epochs.ts';

/** The history hashes change, so a new epoch begins: peers do not compare those of a closed one. */
export function restamp(state: KvState, { epoch, from }: KvCommand & { type: 'restamp' }): void {
  const { hash, histories, log, pins, revision } = state;
  if (state.settings.site !== from || from === DEFAULT_SITE) return;
  beginEpoch(state, { type: 'epoch', from, epoch, since: revision, cluster: '' });
  if (state.settings.site === from) return;
  const site = createSiteId(siteNameOf(from), `${epoch}.0`);
  const closed = [...state.epochs.closed, { site, end: revision, isRestamped: true as const }];
  state.epochs = { ...state.epochs, closed };
  const isUnsent = unsentIn(state);
  for (const { tag, version } of pins.all()) {
    const name = nameOf(version);
    if (!isUnsent(histories.get(name)?.latest ?? version)) continue;
    pins.put(name, { tag, version: withSite(state, version, site) });
  }
  for (const history of histories.values()) {
    if (!isUnsent(history.latest)) continue;
    history.replaceAfter(0, (version) => {
      const changed = withSite(state, version, site);
      hash.version(-1, version);
      hash.version(1, changed);
      return changed;
    });
  }
  log.rehashAfter(0);
}

/**
 * Decides by its latest version whether a key is restamped. Other sites may have a version that was
 * written under a name. With a different context, its successor would conflict with it.
 */
function unsentIn({ epochs, settings }: KvState): (latest: Version) => boolean {
  const own = new Set([DEFAULT_SITE, settings.site, ...epochs.closed.map(({ site }) => site)]);
  return ({ stamp: { ctx, dot } }) => {
    if (dot.site === DEFAULT_SITE) return true;
    if (epochs.cluster !== undefined || ctx[DEFAULT_SITE] === undefined) return false;
    return Object.keys(ctx).every((site) => own.has(site));
  };
}

function withSite(state: KvState, version: Version, site: SiteId): Version {
  const { labels, parents, stamp } = version;
  const { [DEFAULT_SITE]: revision, ...others } = stamp.ctx;
  if (revision === undefined) return version;
  const changed = (dot: Dot): Dot => (dot.site === DEFAULT_SITE ? { ...dot, site } : dot);
  return {
    ...version,
    parents: parents.length === 0 ? parents : parents.map(changed),
    stamp: { ...stamp, dot: changed(stamp.dot), ctx: { ...others, [site]: revision } },
    ...(labels === undefined ? {} : { labels: relabelIn(state)(labels, changed) }),
  };
}
