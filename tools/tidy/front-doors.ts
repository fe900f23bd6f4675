// Checks that each part of src is imported through its doors, which are index.ts and internal.ts. A
// door only lists imports and exports, and the files in a folder do not import its doors. No file
// may re-export everything.
import ts from 'typescript';
import type { Finding } from './finding.ts';
import { findPart, IMPORT_TABLE, type ImportTable } from './import-table.ts';
import { type Import, listImports } from './imports.ts';
import { lineOf, type Source, type Tree } from './tree.ts';

const DOOR = /\/(?:index|internal)\.ts$/;

export function checkFrontDoors(tree: Tree, table: ImportTable = IMPORT_TABLE): readonly Finding[] {
  return tree.sources
    .filter((source) => source.path.startsWith('src/'))
    .flatMap((source) => [
      ...checkDoors(source, table),
      ...checkStars(source),
      ...(DOOR.test(source.path) ? checkList(source) : []),
    ]);
}

function checkDoors(source: Source, table: ImportTable): readonly Finding[] {
  return listImports(source).flatMap((entry) => {
    const message = judgeDoor(source.path, entry, table);
    return message === undefined ? [] : [found(source, entry.line, message)];
  });
}

function judgeDoor(path: string, { target }: Import, table: ImportTable): string | undefined {
  if (target === undefined) return undefined;
  const folder = DOOR.test(target) ? target.replace(DOOR, '') : undefined;
  const part = findPart(target, table);
  // A subfolder with a row of its own is another part, which must use the door.
  const isSamePart = part === findPart(path, table);
  if (isSamePart && path.startsWith(`${folder}/`) && path !== `${folder}/index.ts`) {
    return `a file does not import the index.ts of its own folder (${target})`;
  }
  if (part === undefined || isSamePart) return undefined;
  if (table[part]?.open || part.endsWith('.ts') || folder === `src/${part}`) {
    return undefined;
  }
  return `import ${part} through src/${part}/index.ts, not ${target}`;
}

// Biome's noReExportAll allows `export type *`.
function checkStars(source: Source): readonly Finding[] {
  return source.ast.statements
    .filter(
      (statement) =>
        ts.isExportDeclaration(statement) &&
        statement.moduleSpecifier !== undefined &&
        (statement.exportClause === undefined || ts.isNamespaceExport(statement.exportClause)),
    )
    .map((statement) => found(source, lineOf(source, statement), 'name what is re-exported, no *'));
}

function checkList(source: Source): readonly Finding[] {
  return source.ast.statements
    .filter((statement) => !isListed(statement))
    .map((statement) =>
      found(source, lineOf(source, statement), 'index.ts lists imports and exports, no logic'),
    );
}

function isListed(statement: ts.Statement): boolean {
  if (ts.isImportDeclaration(statement)) return statement.importClause !== undefined;
  return ts.isExportDeclaration(statement);
}

function found(source: Source, line: number, message: string): Finding {
  return { path: source.path, line, rule: 'front-door', message };
}
