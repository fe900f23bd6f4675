// Tells two histories of one site apart, so that a restored or cloned site loses no write.
//
// The problem: eu is restored to revision 100, and writes revision 101 again. Both writes have the
// dot `eu@1:101`, so a version vector that covers one write seems to cover the other.
//
// The obvious answer is a new epoch at every start. But each epoch stays in the version vectors,
// and in the stamp of each key that it writes.
//
// The rules:
//
// 1. A site's revisions are cut into runs. Each Raft term, and each start of a sync engine, begins
//    a run with a fresh id (`runs.ts`).
// 2. For each site id, a site stores a line: the runs that its dots with that id belong to, and a
//    head, which none of those dots exceeds (`lines.ts`).
// 3. Two sites compare their lines before they compare any revision. Usually one line continues
//    the other, and the shorter line grows (`reconcile.ts`).
// 4. Where two lines part, the run that branches off becomes an epoch, which is named after that
//    run. Every site that has dots of the run renames them alike. That is a split (`splits.ts`).
// 5. A batch names the heads of its dots, and the machine refuses the batch unless those heads lie
//    on its own lines (`mayApply`).
//
//          run a        run b
//   eu@1   1 ─── 60 ─── 61 ─── 100 ─── 101 ─── 130     the history that eu has lost
//                                 ╲    run c
//   eu@c.100                       ─── 101 ─── 105     the history since the restore
//
// Why this is safe, provided that every copy of a site begins its own run before it writes:
//
// - A run and a revision then name one write for ever, and the runs of a site form a tree.
// - At each site, the dots of one site id lie on one path of that tree. Rules 3 and 5 keep that
//   true, and rule 4 makes room for a second path. Two sites exchange data only while their paths
//   agree. So every comparison has the result that it would have with a new epoch at every start,
//   where a restored site is merely behind.
// - The name of a dot depends only on the set of runs that were split off, and that set only grows.
//   So all sites agree on the names, in whichever order they hear of the splits.
// - A write from before the branch point keeps its dot, so it never looks new, and undoes no later
//   deletion.
//
// `sync/protocol/fallback` handles the copies that write without a run of their own, and the peers
// that have no lines.
export { areLines } from './check-lines.ts';
export {
  areOnLines,
  headsBeyond,
  inPieces,
  type Lines,
  lastRunsOf,
  linesFor,
  linesNamed,
  raisedLines,
  runAt,
  type SiteLine,
  withHeads,
  withoutEmptyRun,
  withRun,
} from './lines.ts';
export { reconcile } from './reconcile.ts';
export {
  branchPointOf,
  createRunId,
  isHashOf,
  isRoot,
  isSameRun,
  ROOT,
  type Run,
  siteOfRun,
  startOfRun,
  taggedHash,
} from './runs.ts';
export {
  branchPointsIn,
  type LineageChange,
  type LineageCondition,
  mayApply,
  NO_LINEAGE,
  type Split,
  type StoredLineage,
  type StoredSplit,
  splitDot,
  splitsAfter,
  splitVector,
} from './splits.ts';
