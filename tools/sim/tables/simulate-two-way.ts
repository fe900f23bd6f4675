// Carries out a plan in which two applications write the same tables in two databases.
//
// After `caughtUp`, both databases must have the same rows. The judge also knows which rows, if
// it knows what each side had received: if one side alone has written, or if the replication was
// stopped. It then applies the rule for conflicts to its own list of the writes.
//
// Whatever is rejected, no foreign key is broken, and rows that have only their key in common stay.
// That also holds for a key that is used again: no write to the former row destroys the new one.
import type { TwoWayRejectedRow, TwoWaySync } from 'coxswain/databases';
import { Application } from './application.ts';
import { SchemaWriter, type Side } from './create-schema.ts';
import { fieldOf, type Library, messageOf } from './database.ts';
import { columnsOf, type Step, type Table, type WriteAction } from './plan.ts';
import { quote, quoteAll } from './sql.ts';
import { migrateTwoWay } from './two-way-migration.ts';
import { Broken, shorten, World } from './world.ts';

/** The source of the plan is the primary. */
const SIDES = ['source', 'target'] as const;
const MAX_WAIT_MS = 45_000;

/** By the table and the key of each row: its values, and the transaction that has written them. */
type Contents = ReadonlyMap<string, { readonly values: string; readonly writer: string }>;

interface RowWrite {
  readonly side: Side;
  /** Undefined for a delete. */
  readonly values: string | undefined;
}

/** A side's last write to a key since the last check. */
interface LastWrite extends RowWrite {
  /** Whether the side has given the key to a new row since then. Undefined if nobody can tell. */
  readonly isNew: boolean | undefined;
}

export class TwoWayRun {
  readonly #world: World;
  readonly #library: Library;
  readonly #applications: Readonly<Record<Side, Application>>;
  #sync: TwoWaySync | undefined;
  /** The rows that both sides had at the last check; undefined if they differed. */
  #agreed: Contents | undefined;
  /** Since then: the winning write of each row, and the sides that have written. */
  readonly #winners = new Map<string, RowWrite>();
  readonly #writers = new Set<Side>();
  /** Whether a write may have reached the other side before a later one was made. */
  #hasLeaked = false;
  #hasStarted = false;
  #hasSettled = false;
  /** By side, the last values of each key that no check has seen yet. */
  readonly #fresh = { source: new Map<string, RowWrite>(), target: new Map<string, RowWrite>() };
  readonly #seen = new Set<string>();
  readonly #last = { source: new Map<string, LastWrite>(), target: new Map<string, LastWrite>() };

  constructor(world: World, library: Library) {
    this.#world = world;
    this.#library = library;
    const trace = (line: string) => world.trace(line.replace(/^source>/, 'target>'));
    const mirror = new World(world.plan, world.target, world.source, trace);
    this.#applications = {
      source: new Application(world, world.source.application[0]),
      target: new Application(mirror, world.target.application[0]),
    };
  }

  async run(): Promise<void> {
    const world = this.#world;
    for (const side of SIDES) {
      await world[side].reset();
      await world.run(side, new SchemaWriter(world.plan, side).createAll());
      await world[side].grant(side);
    }
    world.count(`plan: two-way, ${world.plan.twoWay}`);
    for (const step of world.plan.steps) await this.#take(step);
  }

  async #take(step: Step): Promise<unknown> {
    const { action } = step;
    const world = this.#world;
    switch (action) {
      case 'start':
        return this.#start();
      case 'stop':
        return this.stop();
      case 'check':
        return this.#check();
      case 'copy': {
        const sync = await this.#start();
        return (step.salt % 2 === 0 ? sync.toPrimary : sync.toSecondary).copy();
      }
      case 'cut source':
      case 'cut target':
        world.trace(`${action} after ${step.count} answers`);
        return world[action === 'cut source' ? 'source' : 'target'].line.cutAfter(step.count);
      case 'add column':
        return this.#migrate(step);
      case 'uninstall':
        return this.#uninstall();
      default:
        return this.#write(action as WriteAction, step);
    }
  }

  async #start(): Promise<TwoWaySync> {
    const { plan, source, target, tables, trace } = this.#world;
    if (this.#sync !== undefined) return this.#sync;
    if (!this.#hasStarted) {
      this.#agreed = new Map([...(await this.#read('target')), ...(await this.#read('source'))]);
      for (const side of SIDES) {
        for (const [key, { values }] of await this.#read(side)) {
          this.#fresh[side].set(key, { side, values });
        }
      }
    }
    this.#hasStarted = true;
    for (const { line } of [source, target]) line.spare();
    const open = (side: Side) => {
      const access = { isPlain: false, hasOldCharset: false };
      const database = this.#world[side].forLibrary(this.#library, access);
      if ('connect' in database) return database;
      throw new Error('two-way tables need PostgreSQL');
    };
    trace('syncTwoWay()');
    const log = (_: unknown, message: string) => trace(`  logged: ${message}`);
    const starting = this.#library.syncTwoWay({
      primary: open('source'),
      secondary: open('target'),
      tables: tables.map(({ name }) => name),
      conflicts: plan.twoWay ?? 'newerWins',
      ...(this.#world.has('resolved collisions') && { collisions: 'resolve' }),
      logger: { debug: () => undefined, info: () => undefined, warn: log, error: log },
      pollMs: plan.pollMs,
      notify: this.#world.has('notify'),
    });
    this.#sync = await starting.catch((error) => {
      throw new Broken('schema refused', messageOf(error));
    });
    this.#hasLeaked ||= this.#writers.size > 0;
    return this.#sync;
  }

  async stop(): Promise<void> {
    if (this.#sync !== undefined) this.#world.trace('close()');
    await this.#sync?.close();
    this.#sync = undefined;
  }

  async #read(side: Side): Promise<Contents> {
    const contents = new Map<string, { values: string; writer: string }>();
    for (const table of this.#world.tables) {
      const key = quoteAll('postgres', columnsOf(table, table.key));
      const all = quoteAll('postgres', table.columns);
      const text = `select row(${key}), row(${all}), xmin from ${quote('postgres', table)}`;
      for (const [id, values, writer] of await this.#world[side].admin.select(text)) {
        contents.set(`${table.name} ${id}`, { values: `${values}`, writer: `${writer}` });
      }
    }
    return contents;
  }

  async #write(action: WriteAction, step: Step): Promise<void> {
    const side = step.salt % 2 === 0 ? 'source' : 'target';
    const before = await this.#read(side);
    // With several changed keys, a row could have one that is never visible.
    const count = action === 'change key' ? 1 : step.count;
    if (!(await this.#applications[side].write(action, { ...step, count }))) return;
    if (!this.#hasStarted) return;
    this.#writers.add(side);
    this.#hasLeaked ||= this.#sync !== undefined;
    const after = await this.#read(side);
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      if (before.get(key)?.writer === after.get(key)?.writer) continue;
      if (!this.#seen.has(key))
        this.#fresh[side].set(key, { side, values: after.get(key)?.values });
      const earlier = this.#last[side].get(key) ?? { isNew: false };
      const isNew = after.has(key) && (!before.has(key) || this.#replaces(step, key));
      const last: RowWrite = { side, values: after.get(key)?.values };
      this.#last[side].set(key, {
        ...last,
        isNew: isNew === false ? earlier.isNew : earlier.isNew || isNew,
      });
      const rival = this.#winners.get(key)?.side;
      if (rival !== undefined && rival !== side) this.#world.count('two-way conflicts');
      const isBeaten = this.#world.plan.twoWay === 'primaryWins' && rival === 'source';
      if (isBeaten && side === 'target') continue;
      this.#winners.set(key, { side, values: after.get(key)?.values });
    }
  }

  /** Whether a step that has changed the row with this key has put another row in its place. */
  #replaces({ action, table: id }: Step, key: string): boolean | undefined {
    const table = this.#world.table(id);
    if (table === undefined) return false;
    if (action === 'change parent') {
      const movesKeys = table.references.some((it) =>
        it.columns.some((c) => table.key.includes(c)),
      );
      return movesKeys ? undefined : false;
    }
    if (action !== 'replace' || !key.startsWith(`${table.name} (`)) return false;
    return table.references.some(({ parent }) => parent === id) ? undefined : true;
  }

  /**
   * Corrects the winners of the keys that were used again. Returns those without a winner: either
   * each side must keep its row, or the judge cannot tell.
   */
  #judgeReuses(primary: Contents, secondary: Contents): readonly string[] {
    const undecided: string[] = [];
    for (const [key, one] of this.#last.source) {
      const other = this.#last.target.get(key);
      if (other === undefined) continue;
      const [winner, loser] =
        this.#winners.get(key)?.side === 'source' ? [one, other] : [other, one];
      if (loser.isNew === false || loser.values === undefined) continue;
      if (loser.isNew === true && winner.values === undefined) {
        this.#winners.set(key, loser);
        continue;
      }
      undecided.push(key);
      if (loser.isNew === undefined) continue;
      if (primary.get(key)?.values !== one.values || secondary.get(key)?.values !== other.values) {
        throw new Broken('rows differ', `a row that has used the key ${key} again is lost`);
      }
      this.#world.count('two-way keys that were used again', Number(this.#seen.has(key)));
    }
    return undecided;
  }

  async #migrate(step: Step): Promise<void> {
    if (this.#agreed === undefined || !this.#hasSettled || this.#writers.size > 0) return;
    const settle = () => {
      // A backfill runs the application's triggers, so only equality is known.
      this.#agreed = undefined;
      return this.#check();
    };
    await migrateTwoWay(this.#world, step, { stop: () => this.stop(), settle });
  }

  async #check(): Promise<void> {
    const world = this.#world;
    const isKnown = this.#writers.size < 2 || !this.#hasLeaked;
    // The first copy may be under way while one side writes, and then brings rows of its own.
    const isSettled = this.#hasSettled || this.#writers.size === 0;
    const sync = await this.#start();
    world.trace('caughtUp()');
    const refusal = await sync.caughtUp({ timeoutMs: MAX_WAIT_MS }).catch((error) => {
      if (fieldOf(error, 'code') === 'ERR_INCOMPLETE') return messageOf(error);
      throw new Broken('never catches up', messageOf(error));
    });
    for (const side of SIDES) world[side].line.spare();
    const rejected = await sync.rejected();
    if (refusal === undefined && rejected.length > 0) {
      throw new Broken('wrong verdict', `caughtUp resolves with ${rejected.length} rejected rows`);
    }
    const [primary, secondary] = [await this.#read('source'), await this.#read('target')];
    const mayCollide = !world.has('resolved collisions');
    const excused = world.tables.filter((table) => isInConflict(table, rejected, mayCollide));
    await this.#checkReferences();
    const { source: own, target: others } = this.#fresh;
    const contested = mayCollide ? [...own.keys()].filter((key) => others.has(key)) : [];
    for (const key of isKnown ? contested : []) {
      const wanted = [own.get(key)?.values, others.get(key)?.values];
      if (wanted.includes(undefined)) continue;
      if (primary.get(key)?.values !== wanted[0] || secondary.get(key)?.values !== wanted[1]) {
        throw new Broken('rows differ', `one of two rows with the key ${key} is lost`);
      }
      world.count('two-way collisions', Number(wanted[0] !== wanted[1]));
    }
    if (isKnown && mayCollide) contested.push(...this.#judgeReuses(primary, secondary));
    const isExcused = (key: string) => excused.some(({ name }) => key.startsWith(`${name} (`));
    const agreed = isKnown && isSettled ? this.#agreed : undefined;
    const all = [primary, secondary, agreed ?? new Map(), this.#winners];
    for (const key of new Set(all.flatMap((rows) => [...rows.keys()]))) {
      if (isExcused(key)) continue;
      const [one, other] = [primary.get(key)?.values, secondary.get(key)?.values];
      const isDecided = agreed !== undefined && !contested.includes(key);
      const expected = isDecided ? (this.#winners.get(key) ?? agreed.get(key))?.values : one;
      if (one === expected && other === expected) continue;
      const found = [expected, one, other].map((values) => shorten(values ?? 'nothing', 200));
      const sides = `the primary has ${found[1]}, and the secondary ${found[2]}`;
      throw new Broken('rows differ', `${key} should be ${found[0]}; ${sides}`);
    }
    world.count(agreed ? 'two-way checks with known winners' : 'two-way checks of equality');
    this.#agreed = rejected.length === 0 ? primary : undefined;
    this.#winners.clear();
    for (const side of SIDES) this.#last[side].clear();
    for (const fresh of [own, others]) {
      for (const key of fresh.keys()) this.#seen.add(key);
      fresh.clear();
    }
    this.#writers.clear();
    this.#hasLeaked = false;
    this.#hasSettled = true;
  }

  async #checkReferences(): Promise<void> {
    const world = this.#world;
    const name = (table: Table) => quote('postgres', table);
    for (const table of world.tables) {
      for (const { columns, parent: id } of table.references) {
        const parent = world.table(id);
        if (parent === undefined) continue;
        const own = `(${quoteAll('postgres', columnsOf(table, columns))})`;
        const key = quoteAll('postgres', columnsOf(parent, parent.key));
        const text = `select 1 from ${name(table)}
          where ${own} is not null and ${own} not in (select ${key} from ${name(parent)})`;
        for (const side of SIDES) {
          if ((await world[side].admin.select(text)).length === 0) continue;
          throw new Broken(
            'rows differ',
            `${table.name} has a row without a parent in the ${side}`,
          );
        }
      }
    }
  }

  async #uninstall(): Promise<void> {
    const sync = await this.#start();
    for (const side of SIDES) this.#world[side].line.spare();
    this.#world.trace('uninstall()');
    await sync.uninstall();
    for (const side of SIDES) {
      const left = await this.#world[side].findInstalled();
      if (left.length > 0) throw new Broken('objects left', `in the ${side}: ${left.join(', ')}`);
    }
    this.#world.count('uninstalls');
  }
}

/**
 * Two changes block each other by a unique value, a foreign key or their key, so both databases
 * must reject a row. The rows that depend on those may be rejected by one database alone.
 */
function isInConflict(
  table: Table,
  rejected: readonly TwoWayRejectedRow[],
  mayCollide: boolean,
): boolean {
  const own = rejected.filter((row) => row.table === table.name);
  const [first] = own;
  if (first === undefined) return false;
  const codes = ['23505', '23503', ...(mayCollide ? ['ERR_KEY_COLLISION'] : [])];
  const causes =
    own.every(({ code }) => code === '23505') && table.references.length === 0 ? own : rejected;
  const isMutual = causes.some(({ rejectedBy }) => rejectedBy !== first.rejectedBy);
  if (isMutual && own.every(({ code }) => codes.includes(code))) return true;
  const row = `${table.name} ${JSON.stringify(first.key)}`;
  throw new Broken('valid row rejected', `${row}: ${first.message}`);
}
