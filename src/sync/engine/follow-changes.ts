// Passes the changes in a member's machine on to the parts of its sync engine.
import type { Cancel } from '../../contracts/index.ts';
import type { Waits } from '../../host/index.ts';
import type { PeerLinks } from '../client/peer-links.ts';
import type { PeerReports } from '../client/peer-reports.ts';
import { ChangeNotifier } from '../common/change-notifier.ts';
import { sitesWithMetadata } from '../common/metadata-keys.ts';
import type { ConflictCounter } from '../conflict-records/conflict-counter.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import type { LocalSite } from '../site/local-site.ts';
import type { Sketches } from '../site/sketches.ts';

interface ChangeFollowers {
  readonly conflicts: ConflictCounter;
  readonly links: PeerLinks;
  readonly reports: PeerReports;
  readonly sketches: Sketches;
  readonly waits: Waits;
}

/** `notifier` watches the replicated namespaces. */
export function followChanges(
  { clock, machine }: LocalSite,
  notifier: ChangeNotifier,
  { conflicts, links, reports, sketches, waits }: ChangeFollowers,
): Cancel {
  const watch = (...names: string[]) => new ChangeNotifier(machine, names, clock);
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
      for (const site of sitesWithMetadata(machine.siteLog, 'receipt-request')) {
        links.all.get(site)?.receipts.answer();
      }
      waits.look();
    }),
    watch(`${METADATA_NAMESPACE}/device `).listen(() => links.followDevices()),
  ];
  return () => {
    for (const cancel of cancels) cancel();
  };
}
