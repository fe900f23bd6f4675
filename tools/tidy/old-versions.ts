// Keeps old versions of the keys at the edge. A member serves only from `MIN_KV_VERSION` on, so a
// feature up to that version can be missing only in the replay of an old entry or snapshot. Only
// the code that applies or admits entries, or that makes snapshots and digests, may ask for one.
import ts from 'typescript';
import { KV_SINCE, MIN_KV_VERSION } from '../../src/kv/commands/machine-versions.ts';
import type { Finding } from './finding.ts';
import { lineOf, type Source, type Tree, visitNodes } from './tree.ts';

const AT_THE_EDGE: readonly string[] = [
  'src/released/',
  // The commands of the keys: their admission, their results, and snapshots and digests.
  'src/kv/commands/',
  'src/kv/machine/',
  'src/kv/state/',
  // The entries of custom machines.
  'src/machines/hosting/core/cluster-machine.ts',
  'src/machines/hosting/core/defined-part.ts',
  'src/machines/hosting/core/index-builds.ts',
  'src/machines/hosting/core/machine-context.ts',
  'src/machines/hosting/history/history-replay.ts',
  // The steps of a defined machine, which ask their `IndexScope`.
  'src/machines/effects/outbox/serve-outbox.ts',
  'src/machines/machine/',
  'src/machines/releases/migration.ts',
  'src/machines/values/large-map/',
];

/** These functions take the name of a feature. */
const ASKS_FOR_FEATURE = /(^|\.)(supports|accepts|follows)$/;
const SINCE: ReadonlyMap<string, number> = new Map(Object.entries(KV_SINCE));

export function checkOldVersions(tree: Tree): readonly Finding[] {
  return tree.sources
    .filter(({ path }) => path.startsWith('src/') && !AT_THE_EDGE.some((it) => path.startsWith(it)))
    .flatMap(checkSource);
}

function checkSource(source: Source): readonly Finding[] {
  const findings: Finding[] = [];
  visitNodes(source.ast, (node) => {
    const message = judge(node, source);
    if (message === undefined) return;
    findings.push({ path: source.path, line: lineOf(source, node), rule: 'old-version', message });
  });
  return findings;
}

function judge(node: ts.Node, { ast }: Source): string | undefined {
  if (ts.isCallExpression(node)) {
    const [name] = node.arguments;
    const isAsked = name && ts.isStringLiteral(name) && SINCE.has(name.text);
    return isAsked && ASKS_FOR_FEATURE.test(node.expression.getText(ast))
      ? judgeFeature(name.text)
      : undefined;
  }
  if (!ts.isIdentifier(node) || node.text !== 'KV_SINCE') return undefined;
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return judgeFeature(parent.name.text);
  const isListed = ts.isImportSpecifier(parent) || ts.isExportSpecifier(parent);
  if (isListed && parent.propertyName === undefined) return undefined;
  return 'write KV_SINCE.feature, so that its version can be checked';
}

function judgeFeature(name: string): string | undefined {
  const version = SINCE.get(name);
  if (version === undefined || version > MIN_KV_VERSION) return undefined;
  return `every member that serves has '${name}' (version ${version}); only a replay may test it`;
}
