// Bugs in the streams between tables: rows that are skipped, repeated or overwritten.
import { fromRows, type Mutant } from '../mutant.ts';

const POSTGRES_STREAMS = 'src/databases/postgres/target/postgres-streams.ts';
const RECORDS = 'src/databases/postgres/source/change-records.ts';

export const DATABASES: readonly Mutant[] = fromRows('docs/guide/tables.md', [
  [
    'long-transaction-is-skipped',
    'the rows of a transaction that commits after a later one never arrive',
    RECORDS,
    "nextRecords('xid = open')",
    "nextRecords('xid = open and false')",
  ],
  [
    'page-of-changes-skips-a-row',
    'a transaction that needs several batches loses a row between two of them',
    RECORDS,
    '$5::text::bigint) order by',
    '$5::text::bigint + 1) order by',
  ],
  [
    'sqlite-change-is-skipped',
    'a source in SQLite skips the first change after its cursor',
    'src/databases/sqlite/sqlite-source.ts',
    'let note = cursor.note;',
    'let note = cursor.note + (records.length > 1 ? 1 : 0);',
  ],
  [
    'copy-leaves-out-the-last-row',
    'the first copy of a table stops before the row with the highest key',
    'src/databases/postgres/key-range.ts',
    "['<=']",
    "['<']",
  ],
  [
    'scan-ends-at-the-first-column',
    'a copy ends as soon as one column of a composite key has reached its last value',
    'src/databases/shared/bounded-scan.ts',
    'Object.keys(until).every(',
    'Object.keys(until).some(',
  ],
  [
    'deposed-stream-writes',
    'a process that has been replaced goes on writing to the target',
    POSTGRES_STREAMS,
    'and fence = $2::text::bigint and cursor is not',
    'and fence >= $2::text::bigint and cursor is not',
  ],
  [
    'batch-is-applied-twice',
    'a batch is written although the cursor is no longer where it began',
    POSTGRES_STREAMS,
    'and cursor is not distinct from $3`',
    'and (cursor is not distinct from $3 or true)`',
  ],
  [
    'timestamps-ignore-open-transactions',
    'polling by timestamps passes a row whose transaction is still open',
    'src/databases/postgres/source/commit-bounds.ts',
    'coalesce(min(xact_start), clock_timestamp())',
    'coalesce(min(clock_timestamp()), clock_timestamp())',
  ],
  [
    'older-row-wins',
    'a two-way table takes the incoming row although its own is newer',
    'src/databases/two-way/row-version.ts',
    'isFromAuthor : order > 0;',
    'isFromAuthor : true;',
  ],
  [
    'verify-misses-extra-rows',
    'verify calls two tables equal although the target has a row that the source lacks',
    'src/databases/verify/confirm-rows.ts',
    'return keepsExtraRows ? [] :',
    'return true ? [] :',
  ],
  [
    'name-is-not-quoted',
    'a quotation mark in the name of a table or column becomes part of the statement',
    'src/databases/shared/sql-text.ts',
    "name.replaceAll('\"', '\"\"')",
    'name',
  ],
]);
