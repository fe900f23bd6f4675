// Programs that were written against a release keep compiling. Each line of the list has an entry
// point, a name that it exported, and the public members of that name.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { REPOSITORY } from '../support/gates/temp-package.ts';

const released = readFileSync(new URL('5c687ee-names.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => line.split(' '));

const fileOf = (entry: string) => join(REPOSITORY, 'src', entry, 'index.ts');
const program = ts.createProgram([...new Set(released.map(([entry = '']) => fileOf(entry)))], {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ESNext,
  allowImportingTsExtensions: true,
  noEmit: true,
});
const checker = program.getTypeChecker();
const { exports } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));

function missingOf([entry = '', name = '', ...members]: readonly string[]): readonly string[] {
  const module = checker.getSymbolAtLocation(program.getSourceFile(fileOf(entry)) as ts.Node);
  const alias = module && checker.tryGetMemberInModuleExports(name, module);
  if (alias === undefined || !(entry in exports)) return [`${entry} ${name}`];
  const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
  const types = [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)];
  const known = types.flatMap((type) => checker.getPropertiesOfType(type)).map((each) => each.name);
  const gone = members.filter((member) => !known.includes(member));
  return gone.map((member) => `${entry} ${name}.${member}`);
}

test('every name and member that 5c687ee exported is still exported', () => {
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
