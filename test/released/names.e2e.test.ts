// Programs that were written against a release keep compiling. Each line of the list has an entry
// point, a name that it exported, and the public members of that name.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { REPOSITORY } from '../support/gates/temp-package.ts';
import { isPublic, resolved } from '../support/package/exported-symbols.ts';

const RELEASES = ['5c687ee', '4f8cccd', 'd436425', '905ca93', '3696cf0', '5f560c5'];

const namesOf = (release: string) =>
  readFileSync(new URL(`${release}-names.txt`, import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(' '));

const fileOf = (entry: string) => join(REPOSITORY, 'src', entry, 'index.ts');
const files = new Set(RELEASES.flatMap(namesOf).map(([entry = '']) => fileOf(entry)));
const program = ts.createProgram([...files], {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ESNext,
  allowImportingTsExtensions: true,
  noEmit: true,
});
const checker = program.getTypeChecker();
const { exports } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));

function exportOf(entry: string, name: string): ts.Symbol | undefined {
  const module = checker.getSymbolAtLocation(program.getSourceFile(fileOf(entry)) as ts.Node);
  return module && entry in exports ? checker.tryGetMemberInModuleExports(name, module) : undefined;
}

function missingOf([entry = '', name = '', ...members]: readonly string[]): readonly string[] {
  const exported = exportOf(entry, name);
  if (exported === undefined) return [`${entry} ${name}`];
  const symbol = resolved(checker, exported);
  const types = [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)];
  const known = types.flatMap((type) => checker.getPropertiesOfType(type)).map((each) => each.name);
  const gone = members.filter((member) => !known.includes(member));
  return gone.map((member) => `${entry} ${name}.${member}`);
}

/** The lists omit symbols, and the members that an interface inherits from another package. */
const isOwn = ({ declarations = [], name }: ts.Symbol) =>
  !name.startsWith('__@') && declarations.some((node) => !node.getSourceFile().isDeclarationFile);

/** Returns the members that a test double of a released interface would now lack. */
function newlyRequiredOf([
  entry = '',
  name = '',
  ...members
]: readonly string[]): readonly string[] {
  const exported = exportOf(entry, name);
  if (exported === undefined || !isPublic(checker, exported)) return [];
  const symbol = resolved(checker, exported);
  if (!(symbol.flags & ts.SymbolFlags.Interface) || symbol.flags & ts.SymbolFlags.Class) return [];
  return checker
    .getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))
    .filter(({ flags }) => !(flags & ts.SymbolFlags.Optional))
    .filter((member) => isOwn(member) && !members.includes(member.name))
    .map((member) => `${entry} ${name}.${member.name}`);
}

test.each(RELEASES)('every name and member that %s exported is still exported', (release) => {
  const released = namesOf(release);
  expect(released.length).toBeGreaterThan(800);
  expect(released.flatMap(missingOf)).toEqual([]);
});

test('a name or a member that is gone is noticed', () => {
  const lines = [
    ['./kv', 'Gone'],
    ['./kv', 'KvMachine', 'create', 'apply', 'gone'],
  ];
  expect(lines.flatMap(missingOf)).toEqual(['./kv Gone', './kv KvMachine.gone']);
});

test.each(RELEASES.slice(3))('no interface of %s has a new required member', (release) => {
  expect(namesOf(release).flatMap(newlyRequiredOf)).toEqual([]);
});

test('the required members that 0.3.0 added to Cluster are noticed', () => {
  const lines = namesOf('d436425').filter(
    ([, name]) => name === 'Cluster' || name === 'ApiHandler',
  );
  expect(lines.flatMap(newlyRequiredOf)).toEqual(
    ['consume', 'deadMessages', 'scan'].map((member) => `./cluster Cluster.${member}`),
  );
});
