// With `declaration: true`, TypeScript writes the inferred type of each export of a host. It can
// spell out a type alias that is private to its file. Every other type needs a name in an entry
// point that the compiler has loaded, or the host does not compile.
import ts from 'typescript';
import { isInternal, isPublic, resolved } from './exported-symbols.ts';

const OPTIONS = { module: ts.ModuleKind.NodeNext, noLib: true, types: [] };

const isPrivateAlias = ({ declarations = [] }: ts.Symbol) =>
  declarations.every((node) => ts.isTypeAliasDeclaration(node) && node.modifiers === undefined);

/** Returns the types that the declarations of `roots` lead to, within the folder `dist`. */
function typesReachedFrom(checker: ts.TypeChecker, roots: readonly ts.Symbol[], dist: string) {
  const [seen, referenced] = [new Set(roots), new Set<ts.Symbol>()];
  const visit = (node: ts.Node) => {
    if (ts.isConstructorDeclaration(node) || isInternal(node)) return;
    const isBase = ts.isExpressionWithTypeArguments(node);
    const name = isBase ? node.expression : ts.isTypeReferenceNode(node) && node.typeName;
    const alias = name ? checker.getSymbolAtLocation(name) : undefined;
    const symbol = alias && resolved(checker, alias);
    const isOwn = symbol?.declarations?.[0]?.getSourceFile().fileName.startsWith(dist);
    if (isOwn && !(symbol.flags & ts.SymbolFlags.TypeParameter)) {
      seen.add(symbol);
      if (!isBase) referenced.add(symbol);
    }
    ts.forEachChild(node, visit);
  };
  for (const { declarations = [] } of seen) declarations.forEach(visit);
  return [...referenced];
}

/**
 * Returns `SUBPATH TYPE` for each type that a host could not name if it imported only that subpath.
 * `subpaths` are all entry points, such as `''` and `'/kv'`.
 */
export function unnameableTypes(dist: string, subpaths: readonly string[]): readonly string[] {
  const fileOf = (subpath: string) => `${dist}${subpath}/index.d.ts`;
  const [host, parsed] = [ts.createCompilerHost(OPTIONS), new Map<string, ts.SourceFile>()];
  const parse = host.getSourceFile;
  host.getSourceFile = (path, version) => {
    if (!parsed.has(path)) parsed.set(path, parse(path, version));
    return parsed.get(path);
  };
  return subpaths.flatMap((subpath) => {
    const program = ts.createProgram([fileOf(subpath)], OPTIONS, host);
    const checker = program.getTypeChecker();
    const exportsOf = (each: string) => {
      const file = program.getSourceFile(fileOf(each));
      return file === undefined
        ? []
        : checker.getExportsOfModule(checker.getSymbolAtLocation(file));
    };
    const named = new Set(subpaths.flatMap(exportsOf).map((each) => resolved(checker, each)));
    const roots = exportsOf(subpath)
      .filter((each) => isPublic(checker, each))
      .map((each) => resolved(checker, each));
    return typesReachedFrom(checker, roots, dist)
      .filter((symbol) => !named.has(symbol) && !isPrivateAlias(symbol))
      .map(({ name }) => `${subpath} ${name}`);
  });
}
