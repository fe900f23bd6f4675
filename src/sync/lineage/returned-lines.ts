// The one case in which a device may extend another site's line. A restored hub gets lost writes
// back from any device that has them, and a dot beyond its line would later be renamed wrongly.
import { siteNameOf, type Version } from '../../versions/index.ts';
import type { Lines } from '../../versions/internal.ts';
import type { DeviceSession } from '../peers/device-session.ts';
import type { SyncMetadata } from '../protocol/index.ts';

/** A line must still fit into a message, whatever a device has claimed. */
export const MAX_RUNS = 8000;

/**
 * Those of `lines` that the hub takes with these versions: the lines of their writers, if those
 * have sent batches before the hub's epoch began, and none since.
 */
export function returnedLines(
  metadata: SyncMetadata,
  device: DeviceSession,
  lines: Lines,
  versions: readonly Version[],
): Lines {
  const { closed, lineage } = metadata.log;
  const returned = Object.entries(lines).filter(([site, { runs }]) => {
    const { record, revision } = metadata.recordOf(siteNameOf(site));
    if (record?.checkpoint.cursor.site !== site || revision > (closed.at(-1)?.end ?? 0))
      return false;
    if (runs.length + (lineage?.lines[site]?.runs.length ?? 0) > MAX_RUNS) return false;
    return versions.some(({ namespace, stamp }) => site in stamp.ctx && device.mayWrite(namespace));
  });
  return Object.fromEntries(returned);
}
