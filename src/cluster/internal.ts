// The names that other folders of this library use, and that are not part of the API.

export { stderrLogger } from '../host/index.ts';
export { exchangeIn, purgeInSnapshot } from '../machines/hosting/history/archived-facts.ts';
export { HistoryReplay } from '../machines/hosting/history/history-replay.ts';
export { memberCluster, workerCluster } from './assemble.ts';
export { MemberBackend } from './member/member-backend.ts';
export type { MemberHost } from './member/member-host.ts';
export { checkClusterOptions, checkWorkerOptions } from './options/check-options.ts';
export { OPTION_ROWS } from './options/option-table.ts';
export { readVariables } from './options/variables.ts';
export type { SideFiles } from './side-files.ts';
export { WorkerBackend } from './worker/worker-backend.ts';
