// Machine version 1 ignores `keepMs`, so that a key would never expire. A new cluster has that
// version for its first few entries, until its leader knows what the members can run.
// Versions 2 to 6 refuse it as an unknown field.
import type { WaitOptions } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import type { KvRefusal } from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { needsUpgrade } from './housekeeping.ts';
import { type KvProposer, refusalError } from './propose-writes.ts';

const MAX_ATTEMPTS = 10;
/** It adds an entry, and changes nothing. */
const NO_LEASE = { type: 'renew', lease: Number.MAX_SAFE_INTEGER } as const;

/**
 * Returns undefined if `keepMs` takes effect or is refused, or if the proposer is a client, whose
 * member makes this check. Rejects with ERR_VERSION_UNSUPPORTED.
 */
export function untilKeysExpire(
  proposer: KvProposer,
  wait: WaitOptions,
): Promise<void> | undefined {
  return ignoresExpiry(proposer) ? passEntries(proposer, wait) : undefined;
}

/** Like `refusalError`, but a refused expiry asks for the upgrade: the caller made no mistake. */
export function writeRefusalError(refusal: KvRefusal): CoxswainError {
  const error = refusalError(refusal);
  const isTooOld = refusal.reason === 'invalid' && error.message.includes("has no field 'keepMs'");
  return isTooOld ? needsUpgrade(error) : error;
}

function ignoresExpiry(
  proposer: KvProposer & { status?(): { machineVersion?: number } | undefined },
): boolean {
  return (proposer.status?.()?.machineVersion ?? KV_SINCE.keepMs) < KV_SINCE.strictChecks;
}

async function passEntries(proposer: KvProposer, wait: WaitOptions): Promise<void> {
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    await proposer.propose(NO_LEASE, wait);
    if (!ignoresExpiry(proposer)) return;
  }
  throw needsUpgrade(undefined);
}
