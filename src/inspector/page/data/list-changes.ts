// Reads one page of changes as people count them: a long import is one change.
import type { RecentChange, RecentChanges } from '../../messages.ts';

const PAGE_CHANGES = 20;
/** A request searches a part of the log, which may have no change of these keys. */
const MAX_REQUESTS = 100;
/** An import, a deletion or an undo of more keys goes on in another transaction. */
const FULL_TRANSACTION = 1024;

/** It reads one change more than it returns, so that the last one has all its transactions. */
export async function listChanges(
  read: (revision: number | undefined) => Promise<RecentChanges>,
  from: number | undefined,
): Promise<RecentChanges> {
  const changes: RecentChange[] = [];
  let next = from;
  for (let requests = 1; ; requests++) {
    const page = await read(next);
    for (const change of page.changes) addTo(changes, change);
    // The namespaces of one transaction share its revision, so a page cannot end between them.
    const last = changes[PAGE_CHANGES - 1]?.revision ?? 0;
    const end = changes.findIndex(({ revision }) => revision < last);
    if (end !== -1) return { changes: changes.slice(0, end), next: changes[end]?.revision };
    next = page.next;
    if (next === undefined || requests === MAX_REQUESTS) return { ...page, changes };
  }
}

/** Joins the transactions of one write to many keys. */
function addTo(changes: RecentChange[], earlier: RecentChange): void {
  const later = changes.at(-1);
  const isFull = earlier.revision - earlier.undoRevision >= FULL_TRANSACTION;
  if (
    !isFull ||
    later?.createdBy !== earlier.createdBy ||
    later.reason !== earlier.reason ||
    later.namespace !== earlier.namespace
  ) {
    changes.push(earlier);
    return;
  }
  changes[changes.length - 1] = {
    ...earlier,
    revision: later.revision,
    written: earlier.written + later.written,
    deleted: earlier.deleted + later.deleted,
  };
}
