// Ways to keep databases in step, one after another, on a shop with one table:
// npm run example -- databases
// It needs PostgreSQL for all of them. Without it, or with `-- --sqlite`, it runs on SQLite.

import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { captureChanges } from './change-capture.ts';
import { resolveConflicts } from './conflict-rules.ts';
import { copyEverything, copyWhatIsNew } from './copies.ts';
import { writeToBoth } from './dual-write.ts';
import { sendEvents } from './events.ts';
import { searchKeys } from './full-text-search.ts';
import { nodeSqlite } from './local/sqlite-drivers.ts';
import { monitor } from './monitoring.ts';
import { runOnSqlite } from './on-sqlite.ts';
import { routeReads } from './read-write-routing.ts';
import { Servers } from './servers.ts';
import { writeInBoth } from './two-way.ts';

const INSTALL = 'install PostgreSQL 13 or later: apt-get install postgresql';
const out = new Output(process.stdout, wantsColour(process.stdout, process.env));

async function runOnPostgres(servers: Servers): Promise<void> {
  out.section('Read/write routing', 'Writes go to the primary, and reads to its standby.');
  await routeReads(out, servers);

  out.section('Dual write', 'One database is to replace the other one, while the shop goes on.');
  await writeToBoth(out, servers);

  out.section('Events', 'Other processes hear of each changed row through Redis.');
  await sendEvents(out, servers);

  out.section('Full synchronisation', 'All rows are compared, and those that differ are written.');
  await copyEverything(out, servers);

  out.section('Incremental synchronisation', 'Each row has the time of its last change.');
  await copyWhatIsNew(out, servers);

  out.section('Change capture', 'Triggers note every change, here for a search index.');
  await captureChanges(out, servers);

  await showConflictRules();

  out.section('Monitoring', 'The target refuses a row, and all others are written.');
  await monitor(out, servers);

  out.section(
    'Two-way tables',
    'Two databases write the same table, and a rule decides conflicts.',
  );
  await writeInBoth(out, servers);

  out.section(
    'Full-text search',
    'Replicated keys fill a table, and PostgreSQL finds their words.',
  );
  await searchKeys(out, servers);
}

async function showConflictRules(): Promise<void> {
  out.section('Conflict rules', 'Replicated keys are written in two places, and can be merged.');
  await resolveConflicts(out);
}

async function runWithoutServer(): Promise<void> {
  out.say(`This run uses no server. To see every part, ${INSTALL}`);
  await runOnSqlite(out, nodeSqlite);
  await showConflictRules();
}

out.title('Databases', 'A shop writes orders, and other databases need them.');
await using servers = process.argv.includes('--sqlite') ? undefined : await Servers.find();
await (servers === undefined ? runWithoutServer() : runOnPostgres(servers));
