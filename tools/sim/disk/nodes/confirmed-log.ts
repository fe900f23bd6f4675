// Knows what a log must be after a restart: everything that was confirmed, and any beginning of
// what was not. For that it writes the same to a log in memory, and compares the two. So a store
// that forgets is found at once, and not only when a majority has forgotten the same command.
import { isDeepStrictEqual } from 'node:util';
import type { LogEntry, LogStore, LogWrite, StoredLog } from '../../../../src/contracts/index.ts';
import { MemoryStorage } from '../../../../src/memory/index.ts';

export class ConfirmedLog {
  readonly #log: LogStore = new MemoryStorage().log;
  /**
   * Writes that were in progress when a process ended. They only count from the next write on, even
   * if the next process has read them.
   */
  #unsure: LogWrite[] = [];

  async write(log: LogStore, batch: LogWrite): Promise<void> {
    this.#unsure.push(batch);
    await log.write(batch);
    for (const each of this.#unsure) await this.#log.write(each);
    this.#unsure = [];
  }

  /** What is wrong with a log that was just loaded; undefined if nothing is. */
  async compare(log: LogStore, found: StoredLog): Promise<string | undefined> {
    const isSame = (expected: StoredLog) => isDeepStrictEqual(plain(found), plain(expected));
    const likely = await copyOf(this.#log);
    let expected = await reopen(likely);
    const seen: LogWrite[] = [];
    for (const batch of this.#unsure) {
      if (isSame(expected)) break;
      // The term and vote may be durable before everything else.
      const { term, votedFor } = batch.hardState ?? expected.hardState;
      const hardState = { ...expected.hardState, term, votedFor };
      const next = isSame({ ...expected, hardState }) ? { hardState } : batch;
      seen.push(next);
      await likely.write(next);
      expected = await reopen(likely);
    }
    this.#unsure = seen;
    if (isSame(expected)) return compareEntries(log, likely, found);
    return `the log is not what was confirmed: it is ${show(found)}, and not ${show(expected)}`;
  }
}

async function compareEntries(
  log: LogStore,
  expected: LogStore,
  { base, last }: StoredLog,
): Promise<string | undefined> {
  for (let from = base.index + 1; from <= last.index;) {
    const entries = await log.read(from, last.index + 1, 1 << 20);
    const others = await expected.read(from, from + entries.length, Number.POSITIVE_INFINITY);
    if (!isDeepStrictEqual(entries.map(plainEntry), others.map(plainEntry))) {
      return `entries from ${from} on are not what was confirmed`;
    }
    from += entries.length;
  }
  return undefined;
}

async function reopen(log: LogStore): Promise<StoredLog> {
  await log.close();
  return log.load();
}

async function copyOf(log: LogStore): Promise<LogStore> {
  const { base, hardState, last, meta } = await reopen(log);
  const isEmpty = last.index === base.index;
  const entries = isEmpty
    ? []
    : await log.read(base.index + 1, last.index + 1, Number.POSITIVE_INFINITY);
  const copy = new MemoryStorage().log;
  await copy.load();
  await copy.write({ ...(meta && { meta }), hardState, reset: base, entries });
  return copy;
}

/** The same with all kinds of buffers as one type. */
function plain({ meta, ...log }: StoredLog): unknown {
  return { ...log, meta: meta === undefined ? undefined : Buffer.from(meta).toString('hex') };
}

function plainEntry({ body, index, kind, term, timeMs }: LogEntry): unknown {
  return { index, term, timeMs, kind, body: Buffer.from(body).toString('hex') };
}

function show({ base, hardState, last }: StoredLog): string {
  const { commit, term, votedFor } = hardState;
  const entries = `(${base.index}, ${last.index}@${last.term}]`;
  return `${entries} in term ${term}, vote ${votedFor}, commit ${commit}`;
}
