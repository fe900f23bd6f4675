// Refuses a device's write to a namespace that its hub would not take, from machine version 18 on.
// The sync engine stores the list of those namespaces.
import { decodeUtf8 } from '../../lib/encodings.ts';
import type { KvRefusal, Write } from '../commands/commands.ts';
import { DEFAULT_SITE } from '../commands/settings.ts';
import type { KvState } from '../state/kv-state.ts';

/** A key in `.sync`. Its field `denied` lists the namespaces. @internal */
export const ACCESS_KEY = 'access';
const NAME = `.sync/${ACCESS_KEY}`;

const parsed = new WeakMap<KvState, { revision: number; denied: ReadonlySet<unknown> }>();

export function refuseDenied(state: KvState, writes: readonly Write[]): KvRefusal | undefined {
  const revision = state.settings.site === DEFAULT_SITE ? 0 : state.revisionOf(NAME);
  if (revision === 0) return undefined;
  let last = parsed.get(state);
  if (last?.revision !== revision) {
    last = { revision, denied: deniedIn(state) };
    parsed.set(state, last);
  }
  const { denied } = last;
  const write = writes.find(({ namespace }) => denied.has(namespace));
  return write && { reason: 'denied', namespace: write.namespace };
}

/** Any command can write the key, and a malformed one must not stop the machine. */
function deniedIn({ histories }: KvState): ReadonlySet<unknown> {
  const content = histories.find({ namespace: '.sync', key: ACCESS_KEY })?.latest.content;
  try {
    return new Set(JSON.parse(decodeUtf8(content ?? new Uint8Array(0))).denied);
  } catch {
    return new Set();
  }
}
