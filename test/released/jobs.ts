// The keys in the folders that make-jobs.ts writes.
export const LIFETIME_MS = 24 * 3_600_000;
export const TEMPORARY = ['expiring', 'leased'];
export const LASTING = ['invoiced', 'left its TTL', 'left its lease', 'reported'];
const GONE = ['expired', 'lease is over', 'lease is revoked'];

/** All versions of all keys, as JSON. */
export async function historiesOf(keys) {
  const histories = [...TEMPORARY, ...LASTING, ...GONE].map((key) => keys.history(key));
  return JSON.parse(JSON.stringify(await Promise.all(histories)));
}
