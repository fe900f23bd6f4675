// Two databases of SQLite in memory. The second one is kept equal to the first, but it refuses dear
// orders until somebody corrects their price.
import { DatabaseSync } from 'node:sqlite';
import { setTimeout } from 'node:timers/promises';
import { fromSqlite, type SqliteDriver, syncTables, type TableSync } from 'coxswain/databases';

const TURN_MS = 500;
const DEAR_EVERY = 30;
const CORRECTED_AFTER = 15;

export class Tables implements AsyncDisposable {
  readonly sync: TableSync;
  readonly #end = new AbortController();
  readonly #work: Promise<unknown>;

  static async open(): Promise<Tables> {
    const [shop, reporting] = [new DatabaseSync(':memory:'), new DatabaseSync(':memory:')];
    shop.exec('create table orders (id integer primary key, price integer not null)');
    reporting.exec(
      'create table orders (id integer primary key, price integer not null check (price < 100))',
    );
    const options = { from: fromSqlite(shop), to: fromSqlite(reporting), tables: ['orders'] };
    return new Tables(shop, await syncTables(options));
  }

  private constructor(shop: SqliteDriver, sync: TableSync) {
    this.sync = sync;
    this.#work = this.#sell(shop).catch(() => undefined);
  }

  async #sell(shop: SqliteDriver): Promise<void> {
    for (let id = 1; ; id++) {
      const price = id % DEAR_EVERY === 0 ? 250 : 5;
      shop.exec(`insert into orders values (${id}, ${price})`);
      shop.exec(`update orders set price = 90 where price = 250 and id <= ${id - CORRECTED_AFTER}`);
      await setTimeout(TURN_MS, undefined, { signal: this.#end.signal });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#end.abort();
    await this.#work;
    await this.sync.close();
  }
}
