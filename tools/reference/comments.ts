// Reads interfaces and unions from the sources, with their doc comments as plain Markdown.
import ts from 'typescript';
import type { Source } from '../tidy/tree.ts';

export interface Documented {
  readonly name: string;
  readonly type: string;
  readonly isOptional: boolean;
  readonly text: string;
}

interface Declared {
  readonly source: Source;
  readonly statement: ts.InterfaceDeclaration;
}

/** The interface with that name. Throws when src has none, or more than one. */
function findInterface(sources: readonly Source[], name: string): Declared {
  const found = sources
    .filter(({ path, text }) => path.startsWith('src/') && text.includes(`interface ${name}`))
    .flatMap((source) =>
      source.ast.statements
        .filter((each) => ts.isInterfaceDeclaration(each) && each.name.text === name)
        .map((statement) => ({ source, statement: statement as ts.InterfaceDeclaration })),
    );
  const [only] = found;
  if (only === undefined || found.length > 1) {
    throw new Error(`src has ${found.length} interfaces called ${name}, not one`);
  }
  return only;
}

/** The members of the interface with that name. */
export function readInterface(sources: readonly Source[], name: string): readonly Documented[] {
  const only = findInterface(sources, name);
  return only.statement.members.flatMap((member) => {
    if (!ts.isPropertySignature(member) || member.type === undefined) return [];
    if (commentOf(only.source, member).includes('@internal')) return [];
    const { ast } = only.source;
    const type = member.type.getText(ast).replace(/\s+/g, ' ');
    const isOptional = member.questionToken !== undefined;
    return [
      { name: member.name.getText(ast), type, isOptional, text: commentOf(only.source, member) },
    ];
  });
}

/** The members of an exported union of string literals, each with the comment above it. */
export function readUnion(source: Source, name: string): readonly (readonly [string, string])[] {
  const alias = source.ast.statements.find(
    (each) => ts.isTypeAliasDeclaration(each) && each.name.text === name,
  );
  if (alias === undefined || !ts.isTypeAliasDeclaration(alias) || !ts.isUnionTypeNode(alias.type)) {
    throw new Error(`${source.path} has no union called ${name}`);
  }
  // The comment is in front of the bar, which belongs to the union and not to its member.
  let from = alias.type.getFullStart();
  return alias.type.types.flatMap((each) => {
    const between = source.text.slice(from, each.getStart(source.ast));
    from = each.getEnd();
    if (!ts.isLiteralTypeNode(each) || !ts.isStringLiteral(each.literal)) return [];
    return [[each.literal.text, plain(/\/\*\*.*?\*\//s.exec(between)?.[0])] as const];
  });
}

/** The last doc comment before a node: one line for each paragraph and each item of a list. */
function commentOf(source: Source, node: ts.Node): string {
  const ranges = ts.getLeadingCommentRanges(source.text, node.getFullStart()) ?? [];
  return plain(ranges.map(({ pos, end }) => source.text.slice(pos, end)).at(-1));
}

function plain(comment: string | undefined): string {
  if (!comment?.startsWith('/**')) return '';
  const lines = comment
    .slice(3, -2)
    .split('\n')
    .map((line) => line.replace(/^\s*\*? ?/, '').trimEnd());
  return lines
    .join('\n')
    .replace(/^@(category .*|example)/gm, '')
    .trim()
    .split(/(```[\s\S]*?```)/)
    .flatMap((part) => (part.startsWith('```') ? [part] : paragraphsOf(part)))
    .join('\n');
}

function paragraphsOf(text: string): readonly string[] {
  return text
    .trim()
    .split(/\n\s*\n|\n(?=- )/)
    .filter(Boolean)
    .map((paragraph) => paragraph.replace(/\s*\n\s*/g, ' '));
}
