// Programs that were written against a release keep compiling. Each line of the list has an entry
// point, a name that it exported, and the public members of that name. make-names.ts writes it.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LAST_RELEASE, REPOSITORY } from '../../tools/upgrade/builds.ts';
import { exportedApi } from './exported-api.ts';

const RELEASES = [
  '5c687ee',
  '4f8cccd',
  'd436425',
  '905ca93',
  '3696cf0',
  '5f560c5',
  '4bc354e',
  '4cfa235',
];

const namesOf = (release: string, list = 'names') =>
  readFileSync(new URL(`${release}-${list}.txt`, import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(' '));

const api = exportedApi(REPOSITORY);
/** A release may add error codes and health reasons. */
const MAY_BE_NEW = ['. ErrorCode', '. HealthReason'].flatMap((name) => api[name].unions['']);

const without = (all: readonly string[], some: readonly string[]) =>
  all.filter((each) => !some.includes(each));

function missingOf([entry, name, ...members]: readonly string[]): readonly string[] {
  const today = api[`${entry} ${name}`];
  if (today === undefined) return [`${entry} ${name}`];
  return without(members, today.members).map((member) => `${entry} ${name}.${member}`);
}

/** Returns the members that a test double of a released interface would now lack. */
function newlyRequiredOf([entry, name, ...members]: readonly string[]): readonly string[] {
  const today = api[`${entry} ${name}`];
  if (!today?.isPublic || !today.isInterface) return [];
  return without(today.required, members).map((member) => `${entry} ${name}.${member}`);
}

function newlyOptionalOf([entry, name, ...required]: readonly string[]): readonly string[] {
  const today = api[`${entry} ${name}`];
  return without(required, today.required).map((member) => `${entry} ${name}.${member}`);
}

/** Returns the cases that an exhaustive `switch` would now lack. */
function newCasesOf([entry, path, ...values]: readonly string[]): readonly string[] {
  const [name, field = ''] = path.split(/(?=\.)/);
  const today = api[`${entry} ${name}`].unions[field] ?? ['any value'];
  const known = [...values.map(decodeURI), ...MAY_BE_NEW];
  return without(today, known).map((value) => `${entry} ${path}: ${value}`);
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

test('the required members of released interfaces are still required', () => {
  expect(namesOf(LAST_RELEASE, 'required').flatMap(newlyOptionalOf)).toEqual([]);
  expect(newlyOptionalOf(['./cluster', 'ClusterOptions', 'data'])).toHaveLength(1);
});

test('no released union has a new member', () => {
  expect(namesOf(LAST_RELEASE, 'unions').flatMap(newCasesOf)).toEqual([]);
});

test.each(['KvCommand', 'Message', 'RaftEvent'])('a new member of %s is noticed', (name) => {
  const line = namesOf(LAST_RELEASE, 'unions').find(([, path]) => path.startsWith(`${name}.`));
  expect(newCasesOf(line.slice(0, -1))).toEqual([`${line[0]} ${line[1]}: ${line.at(-1)}`]);
});
