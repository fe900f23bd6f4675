// All checks of the structure as one function: it takes a tree, and returns all findings in order.
import { checkConflictMarkers } from './conflict-markers.ts';
import { checkCounts, type Minimums } from './counts.ts';
import { checkCycles } from './cycles.ts';
import { checkDocs } from './docs.ts';
import { checkEntryPoints } from './entry-points.ts';
import { type Finding, sortFindings } from './finding.ts';
import { checkFrontDoors } from './front-doors.ts';
import { checkImports } from './import-rules.ts';
import { checkLengths } from './lengths.ts';
import { checkOldVersions } from './old-versions.ts';
import { checkPurity } from './purity.ts';
import { checkSpreads } from './spreads.ts';
import type { Tree } from './tree.ts';
import { checkTypeNames } from './type-names.ts';
import { checkWords } from './words.ts';

export function checkTree(tree: Tree, minimums?: Minimums): readonly Finding[] {
  return sortFindings([
    ...checkCounts(tree, minimums),
    ...checkImports(tree),
    ...checkFrontDoors(tree),
    ...checkEntryPoints(tree),
    ...checkCycles(tree),
    ...checkPurity(tree),
    ...checkLengths(tree),
    ...checkOldVersions(tree),
    ...checkSpreads(tree),
    ...checkTypeNames(tree),
    ...checkWords(tree),
    ...checkDocs(tree),
    ...checkConflictMarkers(tree),
  ]);
}
