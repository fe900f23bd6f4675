// Says which commands take, renew or end a lease.
import type { LeaseAction } from '../../machines/abilities/index.ts';

const ACTIONS: ReadonlyMap<unknown, LeaseAction> = new Map([
  ['grant', 'take'],
  ['acquire', 'take'],
  ['renew', 'renew'],
  ['revoke', 'end'],
]);

export function leaseActionOf(command: unknown): LeaseAction | undefined {
  return ACTIONS.get((command as { readonly type?: unknown } | null | undefined)?.type);
}
