// Reads the current values of keys as rows, and tracks the keys that do not map to a row.
import type { Change, RejectedRow } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { nextTurn, systemClock } from '../../host/index.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import type { TableMap } from './table-map.ts';

/** With more unmappable keys, the table map is probably wrong, so the stream stops. */
const MAX_REFUSED = 100;
/** The number of keys that are checked before yielding to the event loop. */
const CHECKED_AT_ONCE = 1000;

export class KeyRows {
  readonly #log: SiteLog;
  readonly #tables: readonly TableMap[];
  /** By namespace and key. Undefined until all keys have been checked. */
  #refused: Map<string, RejectedRow> | undefined;

  constructor(log: SiteLog, tables: readonly TableMap[]) {
    this.#log = log;
    this.#tables = tables;
  }

  get refused(): readonly RejectedRow[] {
    return [...(this.#refused?.values() ?? [])];
  }

  isRow({ namespace }: Version): boolean {
    return this.#tables.some((map) => map.namespace === namespace);
  }

  /** Finds the keys that do not map to a row. The list is not stored, so each start rebuilds it. */
  async check(signal: AbortSignal): Promise<void> {
    if (this.#refused !== undefined) return;
    this.#refused = new Map();
    for (const map of this.#tables) {
      for (let after: string | undefined = ''; after !== undefined;) {
        after = this.#checkSome(map, after);
        await nextTurn(systemClock);
        if (signal.aborted) this.#refused = undefined;
        signal.throwIfAborted();
      }
    }
  }

  /** Returns the last key that was checked; undefined if there are no more. */
  #checkSome(map: TableMap, after: string): string | undefined {
    let count = 0;
    for (const version of this.#log.behind(map.namespace, after)) {
      this.#read(map, version);
      if (++count === CHECKED_AT_ONCE) return version.key;
    }
    return undefined;
  }

  /** Returns the current state of a row, or undefined if the key does not map to one. */
  find(namespace: string, key: string): Change | undefined {
    const map = this.#tables.find((each) => each.namespace === namespace);
    const version = this.#log.latest(namespace, key);
    return map === undefined || version === undefined ? undefined : this.#read(map, version);
  }

  /** Returns the next rows after the key `after`. */
  page(map: TableMap, after: string, limit: number): readonly Change[] {
    const changes: Change[] = [];
    for (const version of this.#log.behind(map.namespace, after)) {
      const change = version.deleted ? undefined : this.#read(map, version);
      if (change !== undefined) changes.push(change);
      if (changes.length === limit) break;
    }
    return changes;
  }

  #read(map: TableMap, { content, createdAt, key, namespace }: Version): Change | undefined {
    const { table } = map;
    const keyRow = map.findKeyRow(key);
    this.#refused?.delete(`${namespace}/${key}`);
    if (content === undefined) {
      return keyRow === undefined ? undefined : { type: 'delete', table, key: keyRow };
    }
    try {
      return { type: 'put', table, key: map.keyRowOf(key), row: map.rowOf(key, content) };
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      const { code, message } = error;
      const shown = keyRow ?? { [map.key[0] ?? '']: key };
      this.#refuse(namespace, key, { table, key: shown, code, message, sinceMs: createdAt });
      return undefined;
    }
  }

  #refuse(namespace: string, key: string, row: RejectedRow): void {
    this.#refused?.set(`${namespace}/${key}`, row);
    if ((this.#refused?.size ?? 0) <= MAX_REFUSED) return;
    // The next attempt checks all keys again, because they may have been corrected.
    this.#refused = undefined;
    const message = `keys: more than ${MAX_REFUSED} keys do not map to rows, for example`;
    throw new CoxswainError('ERR_DATABASE', `${message} ${namespace}/${key}: ${row.message}`);
  }
}
