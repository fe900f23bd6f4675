// The marks by which 0.8.0 recognises replaced tables, restored targets and dumps of a schema.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ADOPTED } from '../../src/databases/mysql/mysql-installer.ts';
import { isSchemaOnly } from '../../src/databases/postgres/source/restored-source.ts';
import { readRegistry } from '../../src/databases/sink/registry.ts';
import { readSchemaSuffix } from '../../src/databases/sqlite/sqlite-readers.ts';
import { SqliteTarget } from '../../src/databases/sqlite/sqlite-target.ts';

const stored = JSON.parse(readFileSync(new URL('table-marks-0.8.json', import.meta.url), 'utf8'));

test('the marks and claims that 0.8.0 has stored in a target are still found', () => {
  const [entry] = readRegistry(new Map(stored.cursors)).entries;
  const select = (_, [name]) => {
    if (name === 't') return [[stored.definition]];
    return stored.trigger.startsWith(name.slice(0, -1)) ? [[stored.trigger, 't']] : [];
  };
  const marks = new SqliteTarget({ select }, 'target').readMarks([{ stored: { id: 't' } }], 'shop');
  expect([entry.claims, entry.feeds[0].marks]).toEqual([3, marks[0]]);
});

test('a source that 0.8.0 has marked as a dump of the schema is still recognised', () => {
  const { adopted, original, schemaOnly, sqliteReader } = stored;
  expect([isSchemaOnly(schemaOnly, original), isSchemaOnly(original, schemaOnly)]).toEqual([
    true,
    false,
  ]);
  expect(readSchemaSuffix({ select: () => [[sqliteReader]] })).toBe('@1a2b3c4d');
  expect(ADOPTED).toBe(adopted);
});
