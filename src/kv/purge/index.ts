// The caller's side of a purge, for `openCluster`, the endpoint and the command line.
export {
  erasureRefusal,
  PURGE_TIMEOUT_MS,
  type PurgeOptions,
  type PurgeQuery,
  type PurgeReport,
  type PurgeResult,
  type PurgeStatus,
  runPurge,
} from './run-purge.ts';
