// Limits the length of files, functions and lines. A long file causes only a warning, because one
// job may need more lines.
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { CODE_FOLDERS, isInside, lineOf, type Source, type Tree, visitNodes } from './tree.ts';

export const FILE_LINES_MAX = 500;
export const FUNCTION_LINES_MAX = 70;
export const LINE_CHARACTERS_MAX = 100;

export function checkLengths(tree: Tree): readonly Finding[] {
  return tree.sources.flatMap((source) => [
    ...checkFile(source),
    ...checkLines(source),
    ...(isInside(source.path, CODE_FOLDERS) ? checkFunctions(source) : []),
  ]);
}

function checkFile({ path, lines }: Source): readonly Finding[] {
  if (lines.length <= FILE_LINES_MAX) return [];
  const message = `${lines.length} lines, more than ${FILE_LINES_MAX}`;
  return [{ path, line: FILE_LINES_MAX + 1, rule: 'file-length', message, isWarning: true }];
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
    if (count <= FUNCTION_LINES_MAX) return;
    const name = node.name?.getText(source.ast) ?? 'a function';
    const message = `${name} has ${count} lines, more than ${FUNCTION_LINES_MAX}`;
    findings.push({ path: source.path, line, rule: 'function-length', message });
  });
  return findings;
}
