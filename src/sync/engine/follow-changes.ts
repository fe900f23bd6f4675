// Passes the changes in a member's machine on to the parts of its sync engine.
import type { Cancel } from '../../contracts/index.ts';
import type { SiteLog } from '../../versions/index.ts';
import type { PeerLink } from '../client/peer-link.ts';
import type { PeerLinks } from '../client/peer-links.ts';
import type { PeerReports } from '../client/peer-reports.ts';
import { ChangeNotifier } from '../common/change-notifier.ts';
import type { ConflictCounter } from '../conflict-records/conflict-counter.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';
import { RESTORED_KEY } from '../site/restore-wait.ts';
import type { Sketches } from '../site/sketches.ts';

interface ChangeFollowers {
  readonly conflicts: ConflictCounter;
  readonly links: PeerLinks;
  readonly reports: PeerReports;
  readonly sketches: Sketches;
  /** Checks the waits again, after news of these peers. */
  readonly look: (links: Iterable<PeerLink>) => void;
}

/** `notifier` watches the replicated namespaces. */
export function followChanges(
  { clock, machine }: LocalSite,
  notifier: ChangeNotifier,
  { conflicts, links, look, reports, sketches }: ChangeFollowers,
): Cancel {
  const watch = (...names: string[]) => new ChangeNotifier(machine, names, clock);
  let { revision } = machine;
  const cancels = [
    notifier.listen(() => {
      sketches.follow();
      for (const link of links.outgoing) {
        if (links.isLeading) link.changed();
        reports.reportStatus(link);
      }
    }),
    // Batches that another member has applied show up as changes to the metadata.
    watch(METADATA_NAMESPACE, ...conflicts.namespacesOfRecords).listen(() => {
      conflicts.report();
      const changed = linksWithNews(machine.siteLog, revision, links.all);
      revision = machine.revision;
      for (const link of changed) link.followRecords();
      look(changed);
    }),
    watch(`${METADATA_NAMESPACE}/device `).listen(() => links.followDevices()),
    watch(`${METADATA_NAMESPACE}/${RESTORED_KEY}`).listen(() => {
      for (const link of links.all.values()) link.restart();
    }),
  ];
  return () => {
    for (const cancel of cancels) cancel();
  };
}

/**
 * The peers whose records `KIND NAME` have changed after a revision. All peers, if asking them is
 * less work than reading the log.
 */
function linksWithNews(
  log: SiteLog,
  after: number,
  links: ReadonlyMap<string, PeerLink>,
): readonly PeerLink[] {
  if (after < log.floor || log.revision - after > links.size) return [...links.values()];
  const changed = new Set<PeerLink>();
  for (let next = log.after(after); next; next = log.after(next.revision)) {
    for (const { key, namespace } of next.versions) {
      const link = namespace === METADATA_NAMESPACE && links.get(key.slice(key.indexOf(' ') + 1));
      if (link) changed.add(link);
    }
  }
  return [...changed];
}
