// Makes the tables of a source usable after they have been restored from a dump.
//
// Transaction ids count within one server. A dump brings those of another server along, which this
// one would take for its own as soon as it reaches their numbers. They are recognised without any
// stored mark: a row that is visible cannot name a transaction that has not ended here.

import type { SqlConnection } from '../../shared/sql-database.ts';
import { SCHEMA } from '../../shared/sql-text.ts';
import type { TriggerCursor } from './trigger-cursor.ts';

/** Such a reader has lost changes, which `released` tells its stream. */
const FORGET_OTHER_SERVER = `
  delete from ${SCHEMA}.change where xid >= pg_snapshot_xmin(pg_current_snapshot())
    and not pg_visible_in_snapshot(xid, pg_current_snapshot());
  update ${SCHEMA}.reader set snapshot = pg_current_snapshot(), released = -1
    where pg_snapshot_xmax(snapshot) > pg_snapshot_xmax(pg_current_snapshot());
  update ${SCHEMA}.source set pruned = '0' where pruned > pg_snapshot_xmin(pg_current_snapshot())`;

/** Call it before a reader is added, with the source's row locked. */
export async function forgetOtherServer(connection: SqlConnection): Promise<void> {
  await connection.query(FORGET_OTHER_SERVER);
}

/** A dump of the schema lacks the source's row. */
export async function addMissingRow(connection: SqlConnection): Promise<void> {
  await connection.query(`insert into ${SCHEMA}.source default values on conflict do nothing`);
}

/** It needs no right on the schema. */
const STORAGE = `select d.oid || '/' || c.oid
  from pg_database d, pg_class c join pg_namespace n on n.oid = c.relnamespace
  where d.datname = current_database() and n.nspname = '${SCHEMA}' and c.relname = 'source'`;

/** See `TriggerCursor.storage`. Undefined if nothing is installed. */
export async function readStorage(connection: SqlConnection): Promise<string | undefined> {
  return (await connection.query(STORAGE)).rows[0]?.[0] ?? undefined;
}

/** A capture begins with the number of its trigger, which a dump does not keep. */
export function hasNewTriggers(
  known: TriggerCursor['captures'],
  now: TriggerCursor['captures'],
): boolean {
  const before = new Map(Object.entries(known));
  return Object.entries(now).some(
    ([table, capture]) =>
      before.has(table) && before.get(table)?.split('.')[0] !== capture.split('.')[0],
  );
}
