// Every mutant, in the order in which they are planted.

import type { Mutant } from '../mutant.ts';
import { ARCHIVE } from './archive.ts';
import { CHANGING_MACHINES } from './changing-machines.ts';
import { CLIENT } from './client.ts';
import { COMMIT } from './commit.ts';
import { DATABASE_STATE } from './database-state.ts';
import { DATABASES } from './databases.ts';
import { DEFINED } from './defined.ts';
import { DEVICES } from './devices.ts';
import { DIVERGENCE } from './divergence.ts';
import { DRIVER } from './driver.ts';
import { DURABILITY } from './durability.ts';
import { ELECTION } from './election.ts';
import { FILES } from './files.ts';
import { HAND_WRITTEN } from './hand-written.ts';
import { HEALING } from './healing.ts';
import { HTTP } from './http.ts';
import { IDENTITY } from './identity.ts';
import { KV } from './kv.ts';
import { LARGE_MAP } from './large-map.ts';
import { LINEAGE } from './lineage.ts';
import { LISTED } from './listed.ts';
import { LIVE_QUERIES } from './live-queries.ts';
import { LIVENESS } from './liveness.ts';
import { LOCKS } from './locks.ts';
import { LOG } from './log.ts';
import { MACHINES } from './machines.ts';
import { MANY_KEYS } from './many-keys.ts';
import { MEMBERSHIP } from './membership.ts';
import { MERGES } from './merges.ts';
import { NETWORKS } from './networks.ts';
import { OUTBOX } from './outbox.ts';
import { PATCHES } from './patches.ts';
import { READ_LEASES } from './read-leases.ts';
import { READS_MUTANTS } from './reads.ts';
import { RECORDER } from './recorder.ts';
import { RELEASES } from './releases.ts';
import { REQUESTS_MUTANTS } from './requests.ts';
import { RESUMPTION } from './resumption.ts';
import { ROLLBACKS } from './rollbacks.ts';
import { SESSIONS } from './sessions.ts';
import { SHARED_FOLDER } from './shared-folder.ts';
import { SITES } from './sites.ts';
import { SNAPSHOTS } from './snapshots.ts';
import { SNAPSHOTS_CORE } from './snapshots-core.ts';
import { SNAPSHOTS_DRIVER } from './snapshots-driver.ts';
import { STALLS_MUTANTS } from './stalls.ts';
import { STORAGE } from './storage.ts';
import { SYNC } from './sync.ts';
import { TCP } from './tcp.ts';
import { TIMERS_AND_INPUTS } from './timers.ts';
import { TRANSACTIONAL } from './transactional.ts';
import { TRANSACTIONS } from './transactions.ts';

export const CATALOG: readonly Mutant[] = [
  ...ELECTION,
  ...LOG,
  ...COMMIT,
  ...DURABILITY,
  ...LIVENESS,
  ...MEMBERSHIP,
  ...IDENTITY,
  ...LISTED,
  ...HEALING,
  ...ROLLBACKS,
  ...MACHINES,
  ...RELEASES,
  ...LARGE_MAP,
  ...RECORDER,
  ...HAND_WRITTEN,
  ...SHARED_FOLDER,
  ...LIVE_QUERIES,
  ...TIMERS_AND_INPUTS,
  ...OUTBOX,
  ...PATCHES,
  ...TRANSACTIONAL,
  ...CHANGING_MACHINES,
  ...DRIVER,
  ...READS_MUTANTS,
  ...READ_LEASES,
  ...REQUESTS_MUTANTS,
  ...SESSIONS,
  ...SNAPSHOTS_CORE,
  ...STALLS_MUTANTS,
  ...DIVERGENCE,
  ...SNAPSHOTS,
  ...SNAPSHOTS_DRIVER,
  ...DATABASE_STATE,
  ...STORAGE,
  ...ARCHIVE,
  ...FILES,
  ...TCP,
  ...NETWORKS,
  ...KV,
  ...TRANSACTIONS,
  ...MANY_KEYS,
  ...LOCKS,
  ...RESUMPTION,
  ...SYNC,
  ...SITES,
  ...LINEAGE,
  ...DEVICES,
  ...MERGES,
  ...DEFINED,
  ...CLIENT,
  ...HTTP,
  ...DATABASES,
];
