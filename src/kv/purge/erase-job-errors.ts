// Replaces the error of each job's last run, which may quote deleted data. Otherwise that text
// would stay until the next run, and for ever if the job is retired.
import { CoxswainError } from '../../errors.ts';
import { CLUSTER_NAMESPACE as namespace } from '../../lib/cluster-namespace.ts';
import type { Version } from '../../versions/index.ts';
import { KvClient, type KvProposer } from '../index.ts';
import { jobKeys, jsonIn, runRecordIn } from '../job-status/index.ts';

const ERASED = 'a purge has removed the text of this error';
const RUNS = { type: 'list', namespace, prefix: jobKeys('').runs, limit: 100 } as const;

export async function eraseJobErrors(proposer: KvProposer, signal: AbortSignal): Promise<void> {
  for (let after = RUNS.prefix, more = true; more;) {
    const page = await proposer.read({ ...RUNS, after }, { signal });
    for (const version of page.versions) await eraseError(proposer, version, signal);
    after = page.versions.at(-1)?.key ?? after;
    more = page.more === true;
  }
}

async function eraseError(
  proposer: KvProposer,
  version: Version | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { lastRun, ...rest } = runRecordIn(jsonIn(version));
  if (version === undefined || lastRun?.error === undefined || lastRun.error === ERASED) return;
  const { key, revision: ifRevision } = version;
  const record = { ...rest, lastRun: { ...lastRun, error: ERASED } };
  try {
    await new KvClient({ proposer, namespace }).set(key, record, { ifRevision, signal });
  } catch (error) {
    if (!(error instanceof CoxswainError) || error.code !== 'ERR_CONDITION') throw error;
    // An attempt that has begun meanwhile has copied the error.
    const { versions } = await proposer.read({ type: 'get', namespace, key }, { signal });
    await eraseError(proposer, versions[0], signal);
  }
}
