// Handles the restores that runs and lines (`versions/lineage`) cannot show:
//
// - The image, or a peer's last contact, is from release 0.6, and has no lines.
// - The site's proposer has no terms, so a start begins no run before the first write.
// - A process was resumed from an image of its memory, and has written within its former run.
//
// The site then notices that a peer remembers writes which the site lacks, and begins an epoch at
// the last revision that is certainly shared. Its later writes get second dots, which can undo a
// deletion, and other sites may have confused both histories by then. So this is a best effort, and
// takes no further cases. For example, eu is restored to revision 41, and reuses revision 42:
//
//   us -> eu   pull, with the checkpoint eu@1 at 43
//   eu -> us   no batch: eu has no such revision and hash, and requests the cursor history of us
//   us -> eu   pull, with the cursor history 43, 40, 32
//   eu         finds its own hash at 40, and begins the epoch eu@7c1e for its writes after 40
//
// The engine asks a `RestoreFallback`, and carries out the `Remedy` that it returns.
export { isFromLostHistory } from './detect-restore.ts';
export { epochAfterFork } from './forks.ts';
export { startOfRecoveredEpoch } from './old-peers.ts';
export { type Remedy, RestoreFallback } from './restore-fallback.ts';
