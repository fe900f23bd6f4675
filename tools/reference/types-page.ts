// Writes docs/reference/types.md: the classes, types and functions that the guides link to.
// To add one, link to its heading from a guide, as in `../reference/types.md#jobstatus`.
import ts from 'typescript';
import type { Source, Tree } from '../tidy/tree.ts';
import { commentOf } from './comments.ts';
import { cell, code, GENERATED, linkTo } from './markdown.ts';

type Declaration =
  | ts.ClassDeclaration
  | ts.FunctionDeclaration
  | ts.InterfaceDeclaration
  | ts.TypeAliasDeclaration;

const INTRODUCTION =
  'This page describes the classes, types and functions that the guides link to. ' +
  '[Options](options.md) has their options, and the [API reference](../README.md#api-reference) ' +
  'has every exported name.';

export function writeTypes({ pages, sources }: Tree): string {
  const guides = pages.flatMap(({ lines }) => lines).join('\n');
  const anchors = new Set(guides.match(/(?<=reference\/types\.md#)\w+/g));
  const declared = sources
    .filter(({ path }) => path.startsWith('src/'))
    .flatMap((source) =>
      source.ast.statements
        .filter(isExported)
        .map((node) => ({ source, node, name: node.name?.text ?? '' })),
    );
  const linked = [...anchors].sort().map((anchor) => {
    const [only, ...others] = declared.filter(({ name }) => name.toLowerCase() === anchor);
    // The overloads of a function are one name, and the first has the comment.
    const isOverload = ({ name, source }: { readonly name: string; readonly source: unknown }) =>
      name === only?.name && source === only.source;
    if (only !== undefined && others.every(isOverload)) return only;
    throw new Error(`types.md#${anchor} must match exactly one exported name in src`);
  });
  return [
    '# Classes and types',
    GENERATED,
    INTRODUCTION,
    linked.map(({ name }) => linkTo(name)).join(' · '),
    ...linked.flatMap(({ name, node, source }) => [`## ${name}`, ...describe(source, node)]),
  ]
    .filter(Boolean)
    .join('\n\n');
}

function isExported(node: ts.Statement): node is Declaration {
  return (
    (ts.isClassDeclaration(node) ||
      ts.isFunctionDeclaration(node) ||
      ts.isInterfaceDeclaration(node) ||
      ts.isTypeAliasDeclaration(node)) &&
    node.modifiers?.[0]?.kind === ts.SyntaxKind.ExportKeyword
  );
}

function describe(source: Source, node: Declaration): readonly string[] {
  // A blank line separates paragraphs, but not the lines of a sample or the items of a list.
  const about = commentOf(source, node).replace(/```[\s\S]*?```|\n(?!- )/g, (found) =>
    found === '\n' ? '\n\n' : found,
  );
  if (!('members' in node)) return [`\`${signatureOf(source, node)}\``, about];
  const rows = [...node.members].flatMap((member) => {
    const signature = signatureOf(source, member);
    const text = commentOf(source, member).replace(/```\w*\n([\s\S]*?)\n```/g, '`$1`');
    const isHidden = /^(static )?([gs]et |\*)?(#|\[|private |protected |constructor)/.test(
      signature,
    );
    return isHidden || text.includes('@internal') ? [] : [`| ${code(signature)} | ${cell(text)} |`];
  });
  return [about, ['| member | meaning |', '| --- | --- |', ...rows].join('\n')];
}

/** The declaration on one line, without its body, its value and its comments. */
function signatureOf({ ast, text }: Source, node: ts.Node): string {
  const { body, initializer } = node as { body?: ts.Node; initializer?: ts.Node };
  return text
    .slice(node.getStart(ast), (body ?? initializer)?.getFullStart() ?? node.getEnd())
    .replace(/\/\*[\s\S]*?\*\/|\b(export|readonly|async|override) /g, '')
    .replace(/\s+/g, ' ')
    .replace(/(?<=\() |,? (?=\))|(?<== )\| |[ ;=]+$/g, '');
}
