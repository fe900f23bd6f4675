// The marks by which 0.8.0 recognises replaced tables, restored targets and dumps of a schema.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ADOPTED } from '../../src/databases/mysql/mysql-installer.ts';
import { readSinkRecord } from '../../src/databases/pipeline/sink-record.ts';
import { readProgress } from '../../src/databases/shared/copy-progress.ts';
import { checkMeanings } from '../../src/databases/sink/meanings.ts';
import { readRegistry } from '../../src/databases/sink/registry.ts';
import { CREATED_MARK } from '../../src/databases/sink/table-design.ts';
import { isReplaced } from '../../src/databases/sink/table-marks.ts';
import { SqliteTarget } from '../../src/databases/sqlite/sqlite-target.ts';

const stored = JSON.parse(readFileSync(new URL('table-marks-0.8.json', import.meta.url), 'utf8'));

test('the marks and claims that 0.8.0 has stored in a target are still found', () => {
  const [entry] = readRegistry(new Map(stored.cursors)).entries;
  const select = (_, [name]) => {
    return stored.trigger.startsWith(name.slice(0, -1)) ? [[stored.trigger, 't']] : [];
  };
  const marks = new SqliteTarget({ select }, 'target').readMarks([{ stored: { id: 't' } }], 'shop');
  const known = new Map([['t', entry.feeds[0].marks]]);
  expect([entry.claims, marks[0]]).toEqual([3, [stored.trigger]]);
  expect(isReplaced('t', known, new Map([['t', marks[0]]]))).toBe(false);
  expect(isReplaced('t', known, new Map([['t', []]]))).toBe(true);
});

test('a source that 0.8.0 has marked as a dump of the schema is still recognised', () => {
  expect(ADOPTED).toBe(stored.adopted);
});

test('a table that 0.9.0 has created is still recognised', () => {
  expect(CREATED_MARK).toBe('Created by coxswain');
});

test('the record of a cutover that 0.9.0 has stored is still found', () => {
  const rows = JSON.parse(readFileSync(new URL('cut-over-0.9.json', import.meta.url), 'utf8'));
  const { cutOvers, unregistered } = readRegistry(new Map(rows));
  expect([...cutOvers.values()]).toMatchObject([{ stream: 'shop', feeds: [{ table: 't' }] }]);
  expect(unregistered).toEqual([]);
});

test('the record that 0.9.0 has stored in a custom sink is still found', () => {
  const progress = readFileSync(new URL('sink-record-0.9.json', import.meta.url), 'utf8');
  const record = { places: ['prices'], keepsRows: true, cutOverAtMs: 1_799_000_000_000 };
  expect(readSinkRecord(readProgress(progress))).toEqual(record);
});

test('a zone that 0.9.0 has recorded for local times is still refused for a timestamptz', () => {
  const rows = JSON.parse(readFileSync(new URL('local-zones-0.9.json', import.meta.url), 'utf8'));
  const [{ feeds }] = readRegistry(new Map(rows)).entries;
  const dialect = { hasZone: () => true, syntax: { dialect: 'postgres' } };
  const from = { dialect: 'mysql', type: 'timestamptz', converter: { zone: 'Europe/Berlin' } };
  const tables = [{ name: 't', stored: { id: 't' }, columns: [{ name: 'v', source: 'v', from }] }];
  expect(checkMeanings(dialect, { source: {}, tables }, [])).toEqual([]);
  expect(checkMeanings(dialect, { source: {}, tables }, feeds).join()).toContain('gained a zone');
});
