// Programs that were written against a release keep compiling. Each line of the list has an entry
// point, a name that it exported, and the public members of that name.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, test } from 'vitest';
import { REPOSITORY } from '../support/gates/temp-package.ts';

const RELEASES = ['5c687ee', '4f8cccd', 'd436425', '905ca93'];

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
