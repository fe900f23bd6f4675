// Limits the length of functions and lines. A file has no limit, because it has one job, whatever
// that takes.
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { CODE_FOLDERS, isInside, lineOf, type Source, type Tree, visitNodes } from './tree.ts';

export const FUNCTION_LINES_MAX = 70;
export const LINE_CHARACTERS_MAX = 100;
/** The comment that excuses the function below it. */
const ONLY_WIRES = /^\s*\/\/ Long, because it only wires \S/;

export function checkLengths(tree: Tree): readonly Finding[] {
  return tree.sources.flatMap((source) => [
    ...checkLines(source),
    ...(isInside(source.path, CODE_FOLDERS) ? checkFunctions(source) : []),
  ]);
}

function checkLines({ path, lines }: Source): readonly Finding[] {
  return lines.flatMap((text, index) => {
    const { length } = [...text];
    if (length <= LINE_CHARACTERS_MAX) return [];
    const message = `${length} characters, more than ${LINE_CHARACTERS_MAX}`;
    return [{ path, line: index + 1, rule: 'line-length', message }];
  });
}

function checkFunctions(source: Source): readonly Finding[] {
  const findings: Finding[] = [];
  visitNodes(source.ast, (node) => {
    if (!ts.isFunctionLike(node) || !('body' in node) || node.body === undefined) return;
    const line = lineOf(source, node);
    const last = source.ast.getLineAndCharacterOfPosition(node.getEnd()).line + 1;
    const count = last - line + 1;
    if (count <= FUNCTION_LINES_MAX || ONLY_WIRES.test(source.lines[line - 2] ?? '')) return;
    const name = node.name?.getText(source.ast) ?? 'a function';
    const message = `${name} has ${count} lines, more than ${FUNCTION_LINES_MAX}`;
    findings.push({ path: source.path, line, rule: 'function-length', message });
  });
  return findings;
}
