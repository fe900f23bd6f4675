// Reads replicated keys as a source of rows. The change log of a `KvMachine` says which keys have
// changed, and their current values are sent.
import type {
  Change,
  ChangedRows,
  ChangeSource,
  OpenedSource,
  PageQuery,
  RejectedRow,
  RowKey,
  SourceDescription,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { systemClock } from '../../host/index.ts';
import type { KeyName, KvMachine, KvProposer } from '../../kv/index.ts';
import { revisionQuery } from '../../kv/internal.ts';
import {
  checkArgument,
  checkOptions,
  isObject,
  type Rule,
  type Rules,
  withMethods,
} from '../../lib/check-arguments.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import { openCursor } from '../shared/source-cursor.ts';
import {
  type ChangeLoss,
  changesLost,
  missedChanges,
  otherHistory,
} from '../shared/source-errors.ts';
import { KeyRows } from './key-rows.ts';
import { TABLE_MAPS, type TableMap } from './table-map.ts';

/** Options for `KvSource`. */
export interface KvSourceOptions {
  /** A node whose state machine is a `KvMachine`, or a `FileVersionStore`. */
  readonly proposer: KvProposer;
  /** The `KvMachine` of that node or store. */
  readonly machine: Pick<KvMachine, 'siteLog'>;
  /** One result of `tableMap` for each table. */
  readonly tables: readonly TableMap[];
}

const PROPOSER = withMethods('propose', 'read');
const MACHINE: Rule = {
  accepted: 'a KvMachine',
  accepts: (value) => isObject(value) && 'siteLog' in value,
};
const RULES: Rules = { proposer: PROPOSER, machine: MACHINE, tables: TABLE_MAPS };

/** The maximum numbers of transactions and of changed keys in one batch. */
const MAX_TRANSACTIONS = 10_000;
const MAX_KEYS = 2000;

interface KvCursor {
  /** The last revision that was read. */
  readonly revision: number;
  /** The history hash up to that revision. It differs after a restore has forked the history. */
  readonly mark: number | null;
  /** A fingerprint of each table's map, by the name of the table. */
  readonly layouts: Readonly<Record<string, string>>;
}

/**
 * Reads replicated keys as the rows of tables. Pass it to `syncTables` as `from`.
 *
 * ```js
 * const from = new KvSource({ proposer: node, machine, tables: [orders] });
 * const sync = await syncTables({ from, to: fromPg(pool), tables: ['orders'] });
 * ```
 */
export class KvSource implements ChangeSource {
  readonly #options: KvSourceOptions;
  readonly #log: SiteLog;
  readonly #rows: KeyRows;
  #cursor: KvCursor | undefined;

  constructor(options: KvSourceOptions) {
    checkOptions('new KvSource', options, RULES);
    checkArgument('new KvSource: proposer', options.proposer, PROPOSER);
    checkArgument('new KvSource: machine', options.machine, MACHINE);
    checkArgument('new KvSource: tables', options.tables, TABLE_MAPS);
    this.#options = options;
    this.#log = options.machine.siteLog;
    this.#rows = new KeyRows(this.#log, options.tables);
  }

  /** @internal */
  get refused(): readonly RejectedRow[] {
    return this.#rows.refused;
  }

  /** @internal */
  async describe(): Promise<SourceDescription> {
    const tables = this.#options.tables.map(({ columns, key, namespace, table }) => ({
      name: table,
      fullName: namespace,
      key,
      columns: [...columns].map(([name, type]) => {
        return { name, type, isNullable: !key.includes(name) };
      }),
    }));
    return { database: 'keys', tables };
  }

  /** @internal */
  async open(
    text: string | undefined,
    _stream: string,
    signal: AbortSignal,
  ): Promise<OpenedSource> {
    await this.#catchUp(signal);
    await this.#rows.check(signal);
    const known: Partial<KvCursor> | undefined = text === undefined ? undefined : JSON.parse(text);
    const loss = known === undefined ? undefined : this.#findLoss(known);
    if (loss !== undefined) throw changesLost({ label: 'keys' }, loss);
    const { tables } = this.#options;
    const layouts = Object.fromEntries(tables.map((map) => [map.table, map.layout]));
    this.#cursor = { ...this.#checkpointAt(known?.revision ?? this.#log.revision), layouts };
    const names = tables.map(({ table }) => table);
    const incomplete = names.filter((name) => known?.layouts?.[name] !== layouts[name]);
    return { cursor: JSON.stringify(this.#cursor), incomplete };
  }

  /** A read barrier: afterwards, the machine has every write that preceded the call. */
  async #catchUp(signal: AbortSignal): Promise<void> {
    const { proposer, tables } = this.#options;
    const { namespace = '' } = tables[0] ?? {};
    await proposer.read(revisionQuery(namespace), { signal });
  }

  /** Before the first write, all histories are the same. */
  #checkpointAt(revision: number): Pick<KvCursor, 'mark' | 'revision'> {
    return { revision, mark: revision === 0 ? null : (this.#log.markAt(revision) ?? null) };
  }

  /** Returns the reason if the changes after the cursor are no longer available. */
  #findLoss({ mark, revision }: Partial<KvCursor>): ChangeLoss | undefined {
    if (revision === undefined) return otherHistory('another source wrote the cursor');
    if (revision > this.#log.revision)
      return otherHistory('the keys were restored to an older state');
    if (revision < this.#log.floor) return missedChanges('their history was compacted meanwhile');
    return this.#checkpointAt(revision).mark === mark
      ? undefined
      : otherHistory('the keys have another history');
  }

  /** @internal */
  async read(signal: AbortSignal): Promise<ChangedRows> {
    await this.#catchUp(signal);
    // The rest is synchronous, so all rows come from the same state.
    const cursor = openCursor(this.#cursor);
    const loss = this.#findLoss(cursor);
    // The stream is reopened, and `open` decides whether to copy the tables again.
    if (loss !== undefined) throw new CoxswainError('ERR_DATABASE', `keys: ${loss.reason}`);
    const { revision, versions } = this.#readLog(cursor.revision);
    const changes = versions.flatMap(({ key, namespace }) => {
      return this.#rows.find(namespace, key) ?? [];
    });
    this.#cursor = { ...cursor, ...this.#checkpointAt(revision) };
    const [first] = versions;
    const ageMs = first === undefined ? 0 : Math.max(0, systemClock.wallMs() - first.createdAt);
    const isComplete = revision === this.#log.revision;
    return { changes, to: JSON.stringify(this.#cursor), isComplete, ageMs };
  }

  /** Returns the first version of each key written after `since`, and the revision reached. */
  #readLog(since: number): { readonly revision: number; readonly versions: readonly Version[] } {
    const changed = new Map<string, Version>();
    let revision = since;
    for (let count = 0; count < MAX_TRANSACTIONS && changed.size < MAX_KEYS; count++) {
      const next = this.#log.after(revision);
      if (next === undefined) break;
      revision = next.revision;
      for (const version of next.versions) {
        const name = `${version.namespace}/${version.key}`;
        if (this.#rows.isRow(version) && !changed.has(name)) changed.set(name, version);
      }
    }
    return { revision, versions: [...changed.values()] };
  }

  /** @internal */
  async readPage({ after, limit, table }: PageQuery): Promise<readonly Change[]> {
    const map = this.#mapOf(table);
    if (map === undefined) return [];
    return this.#rows.page(map, after === undefined ? '' : map.keyOf(after), limit);
  }

  #mapOf(name: string): TableMap | undefined {
    return this.#options.tables.find(({ table }) => table === name);
  }

  /** @internal */
  async readRows(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    await this.#catchUp(signal);
    return keys.flatMap(({ key, table }): Change | readonly Change[] => {
      const name = this.#findKey({ key, table });
      return name === undefined
        ? { type: 'delete', table, key }
        : (this.#rows.find(name.namespace, name.key) ?? []);
    });
  }

  /** @internal */
  async findMissing(keys: readonly RowKey[], signal: AbortSignal): Promise<readonly Change[]> {
    await this.#catchUp(signal);
    return keys
      .filter((row) => this.#findKey(row) === undefined)
      .map(({ key, table }): Change => ({ type: 'delete', table, key }));
  }

  /** Returns the key for a row of the target, or undefined if no such key exists. */
  #findKey(row: RowKey): KeyName | undefined {
    const map = this.#mapOf(row.table);
    try {
      if (map === undefined) return undefined;
      const name = { namespace: map.namespace, key: map.keyOf(row.key) };
      return this.#log.latest(name.namespace, name.key)?.deleted === false ? name : undefined;
    } catch (error) {
      // The row does not map to a key.
      if (error instanceof CoxswainError) return undefined;
      throw error;
    }
  }

  /** Releases nothing: the history of the keys has its own retention. @internal */
  async release(cursor: string): Promise<string> {
    return cursor;
  }

  /** @internal */
  async forget(): Promise<void> {}
}
