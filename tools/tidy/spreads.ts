// Refuses a literal that is spread into another one. It does nothing but keep the formatter from
// giving each item a line, and makes the reader look for a reason.
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { lineOf, type Page, type Source, type Tree, visitNodes } from './tree.ts';

const RULE = { rule: 'literal-spread', message: 'write out the items of this literal' } as const;

export function checkSpreads(tree: Tree): readonly Finding[] {
  return [...tree.sources.flatMap(checkSource), ...tree.pages.flatMap(checkPage)];
}

function checkSource(source: Source): readonly Finding[] {
  const findings: Finding[] = [];
  visitNodes(source.ast, (node) => {
    if (!ts.isSpreadAssignment(node) && !ts.isSpreadElement(node)) return;
    if (!isLiteral(node.expression)) return;
    findings.push({ path: source.path, line: lineOf(source, node), ...RULE });
  });
  return findings;
}

function isLiteral(node: ts.Expression): boolean {
  if (ts.isParenthesizedExpression(node) || ts.isAsExpression(node)) {
    return isLiteral(node.expression);
  }
  return ts.isObjectLiteralExpression(node) || ts.isArrayLiteralExpression(node);
}

function checkPage({ path, lines }: Page): readonly Finding[] {
  return lines.flatMap((text, index) =>
    /\.\.\.\{/.test(text) ? [{ path, line: index + 1, ...RULE }] : [],
  );
}
