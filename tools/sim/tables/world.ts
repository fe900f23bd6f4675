// What the parts of a run share: both databases, the schema as it is now, and the trace.
import type { Side } from './create-schema.ts';
import type { Database, Session } from './database.ts';
import { dialectOf, type Plan, type Setting, type Table } from './plan.ts';

/** The kinds of failure. A run is only shrunk to one that fails in the same way. */
export type Fault =
  | 'rows differ'
  | 'valid row rejected'
  | 'schema refused'
  | 'remedy fails'
  | 'application fails'
  | 'table held up'
  | 'never catches up'
  | 'scan never ends'
  | 'rows destroyed'
  | 'wrong verdict'
  | 'objects left'
  | 'call hangs'
  | 'call fails';

export class Broken extends Error {
  readonly fault: Fault;

  constructor(fault: Fault, message: string) {
    super(message);
    this.fault = fault;
  }
}

export class World {
  readonly plan: Plan;
  readonly source: Database;
  readonly target: Database;
  readonly events = new Map<string, number>();
  readonly trace: (line: string) => void;
  tables: readonly Table[];
  /** The ids of the tables that have left the list. */
  readonly unlisted = new Set<number>();
  /** Whether the target has its tables. */
  hasTarget: boolean;
  /** Rows were deleted without a trigger, which is a blind spot of some sources. */
  needsSweep = false;
  /** Whether the source's binary log is read. That ends if the log is refused for a key's type. */
  readsLog: boolean;
  /** Runs whenever the library turns to the source, and delays that call. */
  beforeSourceCall: (() => Promise<unknown>) | undefined;

  constructor(plan: Plan, source: Database, target: Database, trace: (line: string) => void) {
    this.plan = plan;
    this.source = source;
    this.target = target;
    this.trace = trace;
    this.tables = plan.tables;
    this.readsLog = dialectOf(plan.from) === 'mysql' && !this.has('triggers');
    this.hasTarget = plan.target === 'same schema';
  }

  get listed(): readonly Table[] {
    return this.tables.filter(({ id }) => !this.unlisted.has(id));
  }

  /** Whether deleted rows can go unnoticed, which the option `sweepMs` has to accept. */
  get hasBlindSpot(): boolean {
    return this.has('timestamps') || (this.hasMysqlTriggers && this.has('plain source role'));
  }

  get hasMysqlTriggers(): boolean {
    return dialectOf(this.plan.from) === 'mysql' && !this.readsLog;
  }

  has(setting: Setting): boolean {
    return this.plan.settings.includes(setting);
  }

  table(id: number): Table | undefined {
    return this.tables.find((table) => table.id === id);
  }

  replace(table: Table): void {
    this.tables = this.tables.map((each) => (each.id === table.id ? table : each));
  }

  count(event: string, times = 1): void {
    if (times > 0) this.events.set(event, (this.events.get(event) ?? 0) + times);
  }

  async run(side: Side, statements: readonly string[], session?: Session): Promise<void> {
    for (const sql of statements) this.trace(`${side}> ${shorten(sql, 1500)}`);
    if (statements.length > 0) await (session ?? this[side].admin).run(statements.join(';\n'));
  }
}

export function shorten(text: string, length: number): string {
  const shown = text.length > length ? `${text.slice(0, length)}… (${text.length} in all)` : text;
  return shown.replaceAll('\0', '\\0').replaceAll('\r', '\\r').replaceAll('\n', '\\n');
}
