// People copy examples, so a machine in an example, a doc comment or a page must be strict.
// A later version must also name its `previous`.
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { type Tree, visitNodes } from './tree.ts';

const CALL = 'defineMachine({';
const CODE_BLOCK = /```[jt]s\n([\s\S]*?)```/g;
/** These pages are about legacy machines, or about bare nodes, which refuse the option. */
const EXEMPT_PAGES = /^docs\/guide\/(legacy-machines|raft-node)\.md$/;

export function checkMainPath({ pages, sources, texts }: Tree): readonly Finding[] {
  return [...sources, ...pages].flatMap(({ path }) => {
    const text = texts.get(path) ?? '';
    if (!text.includes(CALL) || EXEMPT_PAGES.test(path)) return [];
    if (path.startsWith('examples/')) return checkProgram(path, text, 1);
    if (!path.startsWith('src/') && !path.endsWith('.md')) return [];
    return [...text.matchAll(CODE_BLOCK)].flatMap(({ 1: code = '', index }) =>
      checkProgram(path, code.replace(/^ *\*/gm, ''), text.slice(0, index).split('\n').length + 1),
    );
  });
}

function checkProgram(path: string, code: string, firstLine: number): readonly Finding[] {
  const findings: Finding[] = [];
  const ast = ts.createSourceFile('example.ts', code, ts.ScriptTarget.Latest, true);
  visitNodes(ast, (node) => {
    if (!ts.isCallExpression(node) || node.expression.getText() !== 'defineMachine') return;
    const [definition] = node.arguments;
    if (definition === undefined || !ts.isObjectLiteralExpression(definition)) return;
    const message = judgeDefinition(definition);
    const line = firstLine + ast.getLineAndCharacterOfPosition(node.getStart()).line;
    if (message !== undefined) findings.push({ path, line, rule: 'main-path', message });
  });
  return findings;
}

function judgeDefinition({ properties }: ts.ObjectLiteralExpression): string | undefined {
  // A later version inherits the option from the definition that it names.
  const isStrict = properties.some((it) =>
    /^(strict: true$|previous: [A-Za-z])/.test(it.getText()),
  );
  if (!isStrict) return 'give this machine `strict: true`';
  const names = properties.map(({ name }) => name?.getText());
  const lacksPrevious = names.includes('version') && !names.includes('previous');
  return lacksPrevious ? 'use `previous` in place of `version`' : undefined;
}
