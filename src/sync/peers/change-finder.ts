// Tells whether a peer lacks anything. Every status and every wait asks, and the peer's cursor may
// be thousands of revisions behind although the peer needs none of them, because they came from
// that peer. So a search continues where the last one has ended.
import {
  cursorAt,
  hasChanges,
  isSameCheckpoint,
  namingOf,
  revisionAfter,
  type SiteHeader,
  type SyncMetadata,
} from '../protocol/index.ts';

interface ChangeSearch {
  readonly header: SiteHeader;
  readonly naming: string;
  readonly floor: number;
  readonly revision: number;
  readonly areAny: boolean;
}

export class ChangeFinder {
  #last: ChangeSearch | undefined;

  /** The caller must have verified the header. */
  areAnyFor(metadata: SyncMetadata, header: SiteHeader): boolean {
    const { log } = metadata;
    const { floor, revision } = log;
    const naming = namingOf(log);
    const last = this.#last?.naming === naming ? this.#last : undefined;
    if (last?.header === header && last.revision === revision && last.floor === floor)
      return last.areAny;
    const { checkpoint } = header;
    const after = revisionAfter(log, checkpoint) ?? -1;
    const mayContinue =
      last?.areAny === false &&
      after >= floor &&
      after < last.revision &&
      isSequel(last.header, header);
    const from =
      mayContinue && checkpoint
        ? { ...header, checkpoint: { ...checkpoint, cursor: cursorAt(log, last.revision) } }
        : header;
    const areAny = hasChanges(metadata, from);
    this.#last = { header, naming, floor, revision, areAny };
    return areAny;
  }
}

/** True if the peer has all that it had at the earlier header, and wants nothing else. */
function isSequel(earlier: SiteHeader, later: SiteHeader): boolean {
  return (
    earlier.runId !== undefined &&
    earlier.runId === later.runId &&
    earlier.revision <= later.revision &&
    earlier.access?.rescanAt === later.access?.rescanAt &&
    String(earlier.namespaces) === String(later.namespaces) &&
    isSameCheckpoint(earlier.checkpoint, later.checkpoint)
  );
}
