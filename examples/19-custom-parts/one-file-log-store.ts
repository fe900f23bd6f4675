// A LogStore in one file, which each write replaces. That is the simplest way to be atomic and
// durable, and a write costs as much as the whole log. In a database, use one transaction instead.
import { createHash } from 'node:crypto';
import { open, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import {
  CoxswainError,
  type LogEntry,
  type LogStore,
  type LogWrite,
  type StoredLog,
} from 'coxswain';

interface Log extends Pick<StoredLog, 'base' | 'hardState' | 'meta'> {
  readonly entries: readonly LogEntry[];
}

const EMPTY: Log = {
  meta: undefined,
  hardState: { term: 0, votedFor: undefined, commit: 0 },
  base: { index: 0, term: 0 },
  entries: [],
};

export class OneFileLogStore implements LogStore {
  readonly supports = { durable: true, repair: false };
  readonly #path: string;
  /** The log after the last write. Once a write has failed, every later call rejects too. */
  #log: Promise<Log> = Promise.resolve(EMPTY);
  #isOpen = false;

  constructor(path: string) {
    this.#path = path;
  }

  async load(): Promise<StoredLog> {
    this.#log = readLog(this.#path);
    this.#isOpen = true;
    const { entries, ...log } = await this.#log;
    const { index, term, timeMs } = entries.at(-1) ?? { ...log.base, timeMs: 0 };
    const firsts = entries.filter((entry, at) => entry.term !== entries[at - 1]?.term);
    return {
      ...log,
      last: { index, term },
      lastTimeMs: timeMs,
      runs: firsts.map((entry) => ({ from: entry.index, term: entry.term })),
      sizes: entries.map((entry) => entry.body.length),
      configIndexes: entries.filter(({ kind }) => kind === 'members').map((entry) => entry.index),
    };
  }

  async write(batch: LogWrite): Promise<void> {
    if (!this.#isOpen) throw failed('the log is closed');
    this.#log = this.#log.then((log) => saveLog(this.#path, changed(log, batch)));
    await this.#log;
  }

  async read(from: number, until: number, maxBytes: number): Promise<readonly LogEntry[]> {
    const { base, entries } = await this.#log;
    if (from <= base.index) throw new CoxswainError('ERR_COMPACTED', `entry ${from} is compacted`);
    const range = entries.slice(from - base.index - 1, until - base.index - 1);
    if (range.length < until - from) throw failed(`the log ends before entry ${until - 1}`);
    let bytes = 0;
    return range.filter(({ body }, at) => {
      bytes += body.length;
      return at === 0 || bytes <= maxBytes;
    });
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await Promise.allSettled([this.#log]);
  }
}

/** Applies the fields of a write in the order that `LogWrite` prescribes. */
function changed(log: Log, batch: LogWrite): Log {
  const { meta = log.meta, hardState = log.hardState, truncateFrom = Infinity } = batch;
  const base = batch.reset ?? log.base;
  const kept = batch.reset ? [] : log.entries.filter(({ index }) => index < truncateFrom);
  const entries = [...kept, ...(batch.entries ?? []).map(plainCopy)];
  if (entries.some(({ index }, at) => index !== base.index + 1 + at)) {
    throw failed('the write would leave a gap in the log');
  }
  const compacted = Math.max(0, (batch.compactTo ?? 0) - base.index);
  if (compacted > entries.length) throw failed('compactTo is beyond the end of the log');
  const { index, term } = entries[compacted - 1] ?? base;
  return { meta, hardState, base: { index, term }, entries: entries.slice(compacted) };
}

/** The fields of an entry may be getters, which `serialize` would leave out. */
function plainCopy({ index, term, timeMs, kind, body }: LogEntry): LogEntry {
  return { index, term, timeMs, kind, body };
}

async function saveLog(path: string, log: Log): Promise<Log> {
  const bytes = serialize(log);
  try {
    await writeFile(`${path}.new`, [sha256(bytes), bytes], { flush: true });
    await rename(`${path}.new`, path);
    // The new name survives a power cut only when the folder is synced too.
    const folder = await open(dirname(path));
    await folder.sync().finally(() => folder.close());
    return log;
  } catch (cause) {
    throw failed(`could not write ${path}`, cause);
  }
}

async function readLog(path: string): Promise<Log> {
  const file = await readFile(path).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code !== 'ENOENT') throw failed(`could not read ${path}`, cause);
  });
  if (file === undefined) return EMPTY;
  const [checksum, bytes] = [file.subarray(0, 32), file.subarray(32)];
  if (sha256(bytes).equals(checksum)) return deserialize(bytes);
  throw new CoxswainError('ERR_STORE_CORRUPT', `${path} is damaged`);
}

function sha256(bytes: Uint8Array): Buffer {
  return createHash('sha256').update(bytes).digest();
}

function failed(message: string, cause?: unknown): CoxswainError {
  return new CoxswainError('ERR_STORE_FAILED', message, { cause });
}
