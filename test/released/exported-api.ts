// Reads from the sources of a checkout what its entry points export.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { isPublic, resolved } from '../support/package/exported-symbols.ts';

export interface ExportedName {
  readonly isPublic: boolean;
  /** True for an interface that a test double can implement. */
  readonly isInterface: boolean;
  readonly members: readonly string[];
  readonly required: readonly string[];
  /** The values in each union of literals: under `''` for the type itself, or under a `.field`. */
  readonly unions: Readonly<Record<string, readonly string[]>>;
}

/** Omits symbols, private members, and the members that are inherited from another package. */
const isOwn = ({ declarations = [], name }: ts.Symbol) =>
  !/^(__@|#)/.test(name) && declarations.some((node) => !node.getSourceFile().isDeclarationFile);

const namesOf = (symbols: readonly ts.Symbol[]) => symbols.map(({ name }) => name).sort();

function literalsOf(type: ts.Type): readonly string[] {
  const parts = type.isUnion() ? type.types : [];
  return parts.flatMap((part) => (part.isLiteral() ? String(part.value) : [])).sort();
}

function describe(checker: ts.TypeChecker, exported: ts.Symbol): ExportedName {
  const symbol = resolved(checker, exported);
  const type = checker.getDeclaredTypeOfSymbol(symbol);
  // The fields of a union of objects include its discriminant.
  const fields = checker.getPropertiesOfType(type).filter(isOwn);
  const statics = checker.getPropertiesOfType(checker.getTypeOfSymbol(symbol)).filter(isOwn);
  const unions = [
    ['', literalsOf(type)],
    ...fields.map((field) => [`.${field.name}`, literalsOf(checker.getTypeOfSymbol(field))]),
  ];
  const { Class, Interface, Optional } = ts.SymbolFlags;
  return {
    isPublic: isPublic(checker, exported),
    isInterface: (symbol.flags & (Interface | Class)) === Interface,
    members: namesOf([...fields, ...statics]),
    required: namesOf(fields.filter(({ flags }) => !(flags & Optional))),
    unions: Object.fromEntries(unions.filter(([, values]) => values.length > 0)),
  };
}

/** The keys have an entry point and a name, as in `./kv KvCommand`. */
export function exportedApi(root: string): Readonly<Record<string, ExportedName>> {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const entries = Object.keys(exports).filter((entry) => !entry.endsWith('.json'));
  const fileOf = (entry: string) => join(root, 'src', entry, 'index.ts');
  const program = ts.createProgram(entries.map(fileOf), {
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ESNext,
    allowImportingTsExtensions: true,
    noEmit: true,
  });
  const checker = program.getTypeChecker();
  const namesIn = (entry: string) =>
    checker
      .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(fileOf(entry))))
      .map((symbol) => [`${entry} ${symbol.name}`, describe(checker, symbol)]);
  return Object.fromEntries(entries.flatMap(namesIn));
}
