// Reads the history of a key in small pages, with pauses. A busy key may have a thousand long
// versions, and most searches end among the first few.
import type { KvClient, KvVersion } from '../../kv/index.ts';
import type { WorkPause } from './work-slices.ts';

const FIRST_PAGE = 4;
const MAX_PAGE = 128;
const PAGE_BYTES = 1024 * 1024;
/** Reading a version copies it, which is this many times as fast as parsing it. */
const COPY_SPEED = 16;
const OVERHEAD_BYTES = 300;

/** Yields the versions before the number `before`, or all of them, the newest first. */
export async function* pagedHistory(
  keys: KvClient<Uint8Array>,
  { before, key }: { readonly key: string; readonly before?: number },
  pause: WorkPause,
): AsyncGenerator<KvVersion<Uint8Array>, void, undefined> {
  for (let [limit, end] = [FIRST_PAGE, before]; ;) {
    const page = await keys.history(key, end === undefined ? { limit } : { limit, before: end });
    const bytes = page.reduce((sum, { content }) => sum + (content?.length ?? 0), 1);
    await pause(bytes / COPY_SPEED + page.length * OVERHEAD_BYTES);
    yield* page;
    if (page.length < limit) return;
    end = page.at(-1)?.version;
    limit = Math.min(MAX_PAGE, 4 * limit, Math.ceil((PAGE_BYTES * limit) / bytes));
  }
}
