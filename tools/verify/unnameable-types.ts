// Finds the public types that a library with `declaration: true` cannot spread or narrow.
// TypeScript then writes out the fields, and needs an import path for the type of each field.
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import ts from 'typescript';
import { REPOSITORY } from '../upgrade/builds.ts';

const OPTIONS: ts.CompilerOptions = {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2022,
  strict: true,
  declaration: true,
  skipLibCheck: true,
  types: ['node'],
  typeRoots: [join(REPOSITORY, 'node_modules/@types')],
};

export interface UnnameableType {
  readonly specifier: string;
  readonly type: string;
  readonly message: string;
}

/** `root` has a package.json and a dist. */
export function findUnnameableTypes(root: string): readonly UnnameableType[] {
  const library = realpathSync(mkdtempSync(join(tmpdir(), 'coxswain-library-')));
  try {
    const host = cachingHost();
    return install(root, library).flatMap((entry) => errorsOf(entry, library, host));
  } finally {
    rmSync(library, { recursive: true, force: true });
  }
}

interface EntryPoint {
  readonly specifier: string;
  readonly path: string;
}

/** The package is copied, because TypeScript could reach a linked file by a relative path. */
function install(root: string, library: string): readonly EntryPoint[] {
  const { exports, name } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const modules = join(library, 'node_modules');
  mkdirSync(join(modules, name), { recursive: true });
  const filter = (path: string) => !/\.(js|map)$/.test(path);
  for (const part of ['package.json', 'dist']) {
    cpSync(join(root, part), join(modules, name, part), { recursive: true, filter });
  }
  for (const other of readdirSync(join(REPOSITORY, 'node_modules'))) {
    if (other !== name) symlinkSync(join(REPOSITORY, 'node_modules', other), join(modules, other));
  }
  return Object.entries<{ types?: string }>(exports).flatMap(([subpath, { types }]) =>
    types ? { specifier: posix.join(name, subpath), path: join(modules, name, types) } : [],
  );
}

/** Each entry point has its own program, because TypeScript searches only what it has loaded. */
function errorsOf(
  { path, specifier }: EntryPoint,
  library: string,
  host: ts.CompilerHost,
): readonly UnnameableType[] {
  const types = typesIn(path, host);
  const lines = types.map(
    (type, at) => `export const f${at} = (x: api.${type} & object) => ({ ...x, mine: 1 });`,
  );
  const file = join(library, `${specifier.replaceAll('/', '-')}.mts`);
  writeFileSync(file, [...lines, `import type * as api from '${specifier}';`].join('\n'));
  const program = ts.createProgram([file], OPTIONS, host);
  const source = program.getSourceFile(file) as ts.SourceFile;
  return program.getDeclarationDiagnostics(source).map(({ messageText, start = 0 }) => {
    const { line } = source.getLineAndCharacterOfPosition(start);
    const message = ts.flattenDiagnosticMessageText(messageText, ' ').replaceAll(library, '.');
    return { specifier, type: types[line]?.replace(/<.*/, '') ?? '', message };
  });
}

/** The exported types, with `any` for each type parameter. */
function typesIn(path: string, host: ts.CompilerHost): readonly string[] {
  const program = ts.createProgram([path], OPTIONS, host);
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(path) as ts.SourceFile);
  return checker.getExportsOfModule(module as ts.Symbol).flatMap((exported) => {
    const isAlias = (exported.flags & ts.SymbolFlags.Alias) !== 0;
    const { declarations = [] } = isAlias ? checker.getAliasedSymbol(exported) : exported;
    const declaration = declarations.find(
      (each) =>
        ts.isInterfaceDeclaration(each) ||
        ts.isTypeAliasDeclaration(each) ||
        ts.isClassDeclaration(each),
    );
    if (declaration === undefined) return [];
    const parameters = declaration.typeParameters?.map(() => 'any');
    return parameters ? `${exported.name}<${parameters}>` : exported.name;
  });
}

/** Parses each file once for all programs. */
function cachingHost(): ts.CompilerHost {
  const host = ts.createCompilerHost(OPTIONS);
  const parsed = new Map<string, ts.SourceFile | undefined>();
  return {
    ...host,
    getSourceFile(name, ...rest) {
      if (!parsed.has(name)) parsed.set(name, host.getSourceFile(name, ...rest));
      return parsed.get(name);
    },
  };
}
