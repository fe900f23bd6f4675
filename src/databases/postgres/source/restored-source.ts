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

/**
 * A dump of the schema lacks the source's row. The new row has a UUID of version 8 instead of 4, so
 * that the streams of the original still recognise the database once a new stream reads it.
 */
const ADD_ROW = `insert into ${SCHEMA}.source (id)
  select overlay(gen_random_uuid()::text placing '8' from 15)::uuid
  where not exists (select from ${SCHEMA}.source) on conflict do nothing`;

export async function addMissingRow(connection: SqlConnection): Promise<void> {
  await connection.query(ADD_ROW);
}

/** Whether `history` is that of a dump of the schema, and `known` that of another database. */
export function isSchemaOnly(history: string, known: string): boolean {
  const idOf = (each: string) => each.split('/')[1];
  return idOf(history)?.[14] === '8' && idOf(history) !== idOf(known);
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
