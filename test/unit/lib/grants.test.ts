import { expect, test } from 'vitest';
import { checkGrants, isGranted } from '../../../src/lib/grants.ts';

test.each([
  [
    'dev.*',
    ['dev.', 'dev.shop', 'dev.a.b', 'dev.a.conflicts'],
    ['dev', 'devx', 'a.dev.b', 'dev.conflicts'],
  ],
  ['*', ['a', '*', 'a.conflicts'], ['', '.jobs', '.conflicts']],
  ['a+(*', ['a+(b'], ['aa(b']],
  ['shop', ['shop'], ['shops', 'Shop', 'shop.conflicts']],
  ['.own', ['.own'], ['.owner']],
])('a grant for %s matches %j, and not %j', (name, matched, others) => {
  const grants = checkGrants('grants', [{ may: 'write', namespaces: [name] }]);
  expect([...matched, ...others].filter((each) => isGranted(grants, 'read', each))).toEqual(
    matched,
  );
});

test('grants add up in any order, and a grant to read allows no write', () => {
  const grants = [
    { may: 'read', namespaces: ['*'] },
    { may: 'write', namespaces: ['dev'] },
  ];
  for (const list of [grants, grants.toReversed()]) {
    expect(['dev', 'prod'].filter((name) => isGranted(list, 'write', name))).toEqual(['dev']);
  }
});

test.each([
  ...['*.shop', 'a*b', 'a**', '.*', 'a/*', '', 1].map((name) => [
    { may: 'read', namespaces: [name] },
    '.namespaces[0]',
  ]),
  [{ may: 'admin', namespaces: [] }, '.may'],
  [{ may: 'read' }, '.namespaces'],
  [{ may: 'read', namespaces: [], except: [] }, '.except'],
  [null, ' is null'],
])('the grant %j is refused with its place', (grant, place) => {
  expect(() => checkGrants('grants', [grant])).toThrow(`grants[0]${place}`);
});
