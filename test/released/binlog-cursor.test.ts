// The cursor that 0.9.0 stores for a stream from the binary log.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findLoss, readLogCursor } from '../../src/databases/mysql/binlog/log-cursor.ts';

const stored = readFileSync(new URL('binlog-cursor-0.9.json', import.meta.url), 'utf8');

test.each([
  ['0-1-8', 'binlog.000002', undefined],
  ['0-1-9', 'binlog.000003', { isCurrent: true, reason: expect.stringContaining('purged') }],
  ['0-1-7', 'binlog.000002', { isCurrent: false, reason: expect.stringContaining('reset') }],
])('a cursor of 0.9.0 is understood by a server at %s with %s', async (state, file, loss) => {
  const query = async (text) => ({ rows: [/gtid/.test(text) ? [state] : [file, '1187']] });
  const settings = { version: '10.11.0-MariaDB', server_id: '1' };
  const now = { schema: 'shop', layouts: {} };
  expect(await findLoss({ query }, settings, readLogCursor(stored), now)).toEqual(loss);
});
