// Judges `verify` and `cutOver`. It damages the target, finds out by itself which rows differ, and
// expects `verify` to name exactly those. After `cutOver`, it tries the target.
import type { CutOverFinding } from 'coxswain/databases';
import { typeOf } from './column-types.ts';
import { checkCreatedKeys } from './created-keys.ts';
import { fieldOf, messageOf } from './database.ts';
import { Dice } from './dice.ts';
import type { Judge, Rows } from './judge.ts';
import { type Column, columnsOf, freeColumns, type Step, type Table } from './plan.ts';
import { runRemedy } from './refusals.ts';
import { assignments, matching, quote } from './sql.ts';
import type { Stream } from './stream.ts';
import { Broken, type World } from './world.ts';

const DIFFERENCES = ['missing', 'mismatch', 'extra'] as const;
type Difference = (typeof DIFFERENCES)[number];

export class Inspection {
  readonly #world: World;
  readonly #stream: Stream;
  readonly #judge: Judge;

  constructor(world: World, stream: Stream, judge: Judge) {
    this.#world = world;
    this.#stream = stream;
    this.#judge = judge;
  }

  /** Both databases must be equal when it is called. It asks for a repair at the end. */
  async verify(step: Step): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    if ((await stream.rejected()).length > 0) return;
    const intact = new Map<Table, Rows>();
    for (const table of world.listed) intact.set(table, await this.#judge.read('target', table));
    const damaged = world.listed.find(({ id }) => id === step.table);
    if (damaged !== undefined) await this.#damage(damaged, intact.get(damaged) ?? new Map(), step);
    const report = await stream.call('verify', (sync) => sync.verify({ maxRows: 10_000 }));
    let count = 0;
    for (const [table, before] of intact) {
      const expected = classify(before, await this.#judge.read('target', table));
      const named = new Map<string, Difference>();
      for (const kind of DIFFERENCES) {
        const own = report[kind].filter((row) => row.table === table.name);
        for (const { key } of own) named.set(this.#judge.keyOf(table, key), kind);
      }
      for (const key of new Set([...expected.keys(), ...named.keys()])) {
        const [is, says] = [expected.get(key) ?? 'equal', named.get(key) ?? 'equal'];
        if (is === says || is === 'respelled') continue;
        throw new Broken('wrong verdict', `verify: ${table.name} ${key} is ${is}, not ${says}`);
      }
      count += named.size;
    }
    if (report.equal !== (count === 0)) {
      throw new Broken('wrong verdict', `verify names ${count} rows, and equal is ${report.equal}`);
    }
    world.count('verifications');
    world.count('damaged rows that verify named', count);
    if (count > 0) await stream.call('repair', (sync) => sync.verify({ repair: true }));
  }

  async #damage(table: Table, rows: Rows, { count, salt }: Step): Promise<void> {
    const { kind } = this.#world.target;
    const dice = new Dice(salt);
    const key = columnsOf(table, table.key);
    const isWritable = (each: Column) => !typeOf(each).isSpecial;
    const sorted = [...rows].sort(([one], [other]) => (one < other ? -1 : 1));
    for (const [, { values }] of dice.sample(sorted, count % 5)) {
      const keyValues = key.map((column) => values[table.columns.indexOf(column)] ?? null);
      const where = `where ${matching(kind, key, keyValues)}`;
      const choices = dice.chance(0.3) ? key.slice(-1) : freeColumns(table);
      const columns = dice.sample(choices.filter(isWritable), dice.chance(0.25) ? 0 : 1);
      const changes = columns.map((column) => {
        const { nth, values: samples } = typeOf(column);
        if (column.isNullable && dice.chance(0.3)) return null;
        return nth !== undefined && key.includes(column)
          ? nth(dice.below(10_000))
          : dice.pick(samples);
      });
      const name = quote(kind, table);
      const change = `update ${name} set ${assignments(kind, columns, changes)}`;
      const statement = `${columns.length === 0 ? `delete from ${name}` : change} ${where}`;
      // The target may refuse it. What counts is what has changed.
      await this.#world.run('target', [statement]).catch(() => undefined);
    }
  }

  /** The stream must have caught up. It may only be cut over if no row is rejected. */
  async cutOver(): Promise<void> {
    const [world, stream] = [this.#world, this.#stream];
    const rejected = await stream.rejected();
    const accept: string[] = [];
    // Each finding must reject at first. It is accepted then, and judged below.
    const attempt = async (): Promise<string | readonly string[]> => {
      const result = await stream.call('cutOver', (sync) =>
        sync.cutOver({ quietMs: 1, accept }).catch((error: Error) => error),
      );
      if (!(result instanceof Error)) {
        if (result.warnings.length === accept.length) return result.warnings;
        throw new Broken('wrong verdict', `cutOver resolves with ${result.warnings.join('; ')}`);
      }
      const findings = fieldOf(result.cause, 'findings') as readonly CutOverFinding[] | undefined;
      if (findings === undefined || accept.length > 0) return result.message;
      accept.push(...findings.map(({ name }) => name));
      return attempt();
    };
    let outcome = await attempt();
    // In MariaDB and MySQL, the plain role lacks the privilege to set each table's next number.
    for (const _ of world.has('plain target role') ? world.listed : []) {
      if (typeof outcome !== 'string' || !outcome.includes(': grant alter on ')) break;
      await runRemedy(world, 'target', outcome);
      outcome = await attempt();
    }
    const refusal = typeof outcome === 'string' ? outcome : undefined;
    if ((refusal === undefined) !== (rejected.length === 0)) {
      const verdict = refusal ?? 'it succeeds';
      throw new Broken(
        'wrong verdict',
        `cutOver with ${rejected.length} rejected rows: ${verdict}`,
      );
    }
    await stream.stop();
    if (typeof outcome === 'string') return;
    const code = await stream.tryStart({ deletes: 'sweep' });
    if (code !== 'ERR_CUT_OVER') throw new Broken('rows destroyed', `after cutOver: ${code}`);
    await stream.clearCutOver();
    world.count('cut-overs');
    world.count('cut-overs with warnings', Number(outcome.length > 0));
    await this.#checkForeignKeys(outcome.some((warning) => warning.includes('break the')));
    if (world.plan.target === 'createTables') await checkCreatedKeys(world, accept);
    for (const table of world.listed) {
      const numbered = table.columns.find(({ type }) => type.endsWith('serial'));
      if (numbered === undefined) continue;
      const warning = outcome.find((each) => each.includes(` of ${table.name} is numbered`));
      if (warning === undefined) await this.#insertWithoutId(table);
      else throw new Broken('wrong verdict', warning);
    }
  }

  async #insertWithoutId(table: Table): Promise<void> {
    const world = this.#world;
    try {
      const row = world.has('timestamps')
        ? "(entry, updated_at) values (0, '2020-01-01')"
        : '(entry) values (0)';
      await world.run('target', ['begin', `insert into ${table.name} ${row}`]);
    } catch (error) {
      throw new Broken('application fails', `after cutOver: ${messageOf(error)}`);
    } finally {
      await world.run('target', ['rollback']);
    }
    world.count('inserts without an id after a cut-over');
  }

  /** Created tables have no foreign key that the source does not enforce. */
  async #checkForeignKeys(isWarned: boolean): Promise<void> {
    const world = this.#world;
    const { admin, kind } = world.target;
    const broken: string[] = [];
    for (const table of world.plan.target === 'same schema' ? world.listed : []) {
      for (const { columns, parent: id } of table.references) {
        const parent = world.table(id);
        if (parent === undefined) continue;
        const own = columnsOf(table, columns).map((column) => `c.${quote(kind, column)}`);
        const key = columnsOf(parent, parent.key).map((column) => `p.${quote(kind, column)}`);
        const isSet = own.map((column) => `${column} is not null`).join(' and ');
        const isSame = key.map((column, at) => `${column} = ${own[at]}`).join(' and ');
        const orphans = await admin.select(`select 1 from ${quote(kind, table)} c
          left join ${quote(kind, parent)} p on ${isSame} where ${isSet} 
          and (${key[0]} = ${key[0]}) is null`);
        if (orphans.length > 0) broken.push(`${table.name} to ${parent.name}`);
        world.count('foreign keys checked after a cut-over');
      }
    }
    if (isWarned === broken.length > 0) return;
    const verdict = isWarned ? 'warns of foreign keys that hold' : `accepts ${broken.join(', ')}`;
    throw new Broken('wrong verdict', `cutOver ${verdict}`);
  }
}

/** A row that is `respelled`, such as 1.0 as 1.00, may count as equal or not. */
function classify(before: Rows, after: Rows): ReadonlyMap<string, Difference | 'respelled'> {
  const found = new Map<string, Difference | 'respelled'>();
  const differ = (one: unknown, other: unknown) => JSON.stringify(one) !== JSON.stringify(other);
  for (const [key, row] of before) {
    const now = after.get(key);
    if (now === undefined) found.set(key, 'missing');
    else if (differ(row.canonical, now.canonical)) found.set(key, 'mismatch');
    else if (differ(row.values, now.values)) found.set(key, 'respelled');
  }
  for (const key of after.keys()) if (!before.has(key)) found.set(key, 'extra');
  return found;
}
