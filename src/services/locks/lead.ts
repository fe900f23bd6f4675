// Leader election on top of a lock: one process at a time runs the work, while it holds the lock.
import { CoxswainError } from '../../errors.ts';
import { jsonValues, type KvProposer, proposeWrites } from '../../kv/index.ts';
import { isPermanent } from './background-cleanup.ts';
import { type HeldLock, OwnLock } from './held-lock.ts';
import type { LeadOptions } from './lock-options.ts';
import type { LockParts } from './lock-parts.ts';
import { Tenure } from './tenure.ts';

export async function lead(
  { acquirer, perform, proposer }: LockParts,
  name: string,
  work: (held: HeldLock) => PromiseLike<void>,
  options: LeadOptions,
): Promise<void> {
  const { about, maxHoldMs, signal } = options;
  for (;;) {
    const tenure = new Tenure(await acquirer.acquire([name], { about, signal }), signal);
    const held = new OwnLock(tenure);
    let failure: { readonly error: unknown } | undefined;
    let hasBegun = false;
    try {
      await publish(proposer, held, options);
      hasBegun = tenure.isHeld && signal?.aborted !== true;
      if (hasBegun) await perform(tenure, maxHoldMs, () => work(held));
    } catch (error) {
      failure = { error };
    }
    const isLost = !tenure.isIntact;
    await tenure.release();
    if (signal?.aborted === true) throw ended(name, signal.reason);
    // Work that lost its lock was signalled to stop, so its outcome is meaningless.
    if (isLost || !(hasBegun || cannotPublish(failure?.error))) continue;
    if (failure !== undefined) throw failure.error;
    return;
  }
}

async function publish(
  proposer: KvProposer,
  held: HeldLock,
  { about = '', publish: name }: LeadOptions,
): Promise<void> {
  if (name === undefined) return;
  const { contentType = '', encode } = jsonValues<object>();
  const { condition, lease, token } = held;
  const { key, namespace } = name;
  const content = encode({ about, token });
  const writes = [{ namespace, key, content, contentType, lease }];
  await proposeWrites(proposer, { writes, conditions: [condition] }, { signal: held.signal });
}

/** ERR_CONDITION only means that the lock was lost, so the next attempt can succeed. */
function cannotPublish(error: unknown): boolean {
  return isPermanent(error) && (error as CoxswainError).code !== 'ERR_CONDITION';
}

function ended(name: string, cause: unknown): CoxswainError {
  const message = `the caller has ended its leadership of '${name}'`;
  const details = { cause, outcome: 'not-applied', retryable: true } as const;
  return new CoxswainError('ERR_ABORTED', message, details);
}
