// Targets that have the triggers and foreign keys of their source.
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { drained } from '../support/databases/drained.ts';
import {
  createStreams,
  has,
  KINDS,
  type Kind,
  openPlace,
  type Place,
  rejectedKeys,
} from '../support/databases/places.ts';

const streams = createStreams();
let from: Place;
let to: Place;

function usePair(kind: Kind): void {
  beforeAll(async () => {
    [from, to] = await Promise.all([openPlace(kind, 'same_a', 3), openPlace(kind, 'same_b', 3)]);
  });
  afterEach(() => streams.end());
  afterAll(() => Promise.all([from.close(), to.close()]));
}

const both = (statements: string) => Promise.all([from.run(statements), to.run(statements)]);
const values = (count: number, row: (n: number) => string) =>
  Array.from({ length: count }, (_, at) => `(${row(at + 1)})`).join();

async function expectEqual(...tables: readonly string[]): Promise<void> {
  for (const query of tables.map((table) => `select * from ${table}`)) {
    expect(await to.rows(query)).toEqual(await from.rows(query));
  }
}

/** A trigger that runs `statement` after each insert. */
function trigger(kind: Kind, name: string, table: string, statement: string): string {
  const head = `create trigger ${name} after insert on ${table} for each row`;
  if (kind !== 'postgres') return `${head} begin ${statement}; end`;
  return `create function ${name}() returns trigger language plpgsql
    as $$ begin ${statement}; return null; end $$; ${head} execute function ${name}()`;
}

describe.each(KINDS.filter((kind) => has(kind)))('with the same schema in %s', (kind) => {
  usePair(kind);

  describe.each(['origin', 'replica'] as const)('written as %s', (writeAs) => {
    const name = (table: string) => `${table}_${writeAs}`;

    test('rows arrive that exchange unique values, and keep what only the target has', async () => {
      const [songs, plays] = [name('songs'), name('plays')];
      await both(`create table ${songs} (id int primary key, place int not null unique
        check (place > 0),
          code varchar(4) not null unique);
        create table ${plays} (id int primary key, song int,
          foreign key (song) references ${songs} (id) on delete cascade)`);
      await to.run(`alter table ${songs} add column note int`);
      await from.run(`insert into ${songs} values ${values(60, (n) => `${n}, ${n}, 'c${n}'`)};
        insert into ${plays} values (1, 1)`);
      const sync = await streams.start(from, to, [songs, plays], { writeAs });
      await to.run(`update ${songs} set note = id`);
      await from.run(`update ${songs} set place = place + 1000;
        update ${songs} set place = place % 40 + 1 where id <= 40;
        update ${songs} set place = 101 - id where id > 40;
        update ${songs} set code = 'x' where id = 1; update ${songs} set code = 'c1' where id = 2;
        update ${songs} set code = 'c2' where id = 1`);
      await sync.caughtUp();
      expect(await sync.rejected()).toEqual([]);
      const query = `select id, place, code from ${songs}`;
      expect(await to.rows(`${query} where note = id`)).toEqual(await from.rows(query));
      await expectEqual(plays);
    });

    test('a changed key arrives, with its unique value and its children', async () => {
      const [users, posts] = [name('users'), name('posts')];
      await both(`create table ${users} (id int primary key, mail varchar(30) not null unique
        check (mail like '%@%'));
        create table ${posts} (id int primary key, author int not null,
          foreign key (author) references ${users} (id) on delete restrict on update cascade)`);
      await from.run(`insert into ${users} values (1, 'a@example.com');
        insert into ${posts} values ${values(70, (n) => `${n}, 1`)}`);
      const sync = await streams.start(from, to, [posts, users], { writeAs });
      await from.run(`update ${users} set id = 2`);
      await sync.caughtUp();
      expect(await sync.rejected()).toEqual([]);
      await expectEqual(users, posts);
    });

    test('rows that refer to each other arrive, and leave again', async () => {
      const [cards, images] = [name('cards'), name('images')];
      const cover = `foreign key (cover) references ${images} (id)`;
      await both(`create table ${cards} (id int primary key, cover int, next int,
          foreign key (next) references ${cards} (id)${kind === 'sqlite' ? `, ${cover}` : ''});
        create table ${images} (id int primary key, card int not null,
          foreign key (card) references ${cards} (id))`);
      if (kind !== 'sqlite') await both(`alter table ${cards} add ${cover}`);
      await from.run(`insert into ${cards} (id) values ${values(60, String)};
        insert into ${images} select id, id from ${cards};
        update ${cards} set cover = id, next = id * 7 % 60 + 1`);
      const sync = await streams.start(from, to, [cards, images], { writeAs });
      expect(await sync.rejected()).toEqual([]);
      await expectEqual(cards, images);
      await from.run(
        `update ${cards} set cover = null, next = null; delete from ${images};
          delete from ${cards}`,
      );
      await sync.caughtUp();
      expect(await sync.rejected()).toEqual([]);
      await expectEqual(cards, images);
    });
  });

  test('a row that is its own parent is deleted', async () => {
    await both(
      'create table roots (id int primary key, up int, foreign key (up) references roots (id))',
    );
    await from.run('insert into roots values (1, 1)');
    const sync = await streams.start(from, to, ['roots'], { writeAs: 'origin' });
    await from.run('update roots set up = null; delete from roots');
    await sync.caughtUp();
    expect(await to.rows('select * from roots')).toEqual([]);
  });

  test('rows that exchange a value arrive beside one that the target refuses', async () => {
    await from.run('create table seats (id int primary key, seat int)');
    await to.run('create table seats (id int primary key, seat int unique)');
    await from.run('insert into seats values (1, 1), (2, 2), (3, 3), (4, 4), (5, 5)');
    const sync = await streams.start(from, to, ['seats']);
    await from.run(
      'update seats set seat = case when id < 3 then 3 - id when id < 5 then id + 1 else 5 end',
    );
    await drained(sync);
    expect(await to.rows('select * from seats')).toEqual(['1|2', '2|1', '3|3', '4|4', '5|5']);
    expect(await rejectedKeys(sync)).toEqual(['3', '4']);
  });

  test('a trigger that would count a row twice does not run, or is refused by name', async () => {
    await both(
      'create table sales (id int primary key); create table totals (id int primary key, n int)',
    );
    await both(trigger(kind, 'count_sale', 'sales', 'update totals set n = n + 1'));
    await from.run('insert into totals values (1, 0); insert into sales values (1)');
    const tables = ['totals', 'sales'];
    const options = kind === 'postgres' ? ({ writeAs: 'origin' } as const) : {};
    const error = await streams.start(from, to, tables, options).catch((reason: Error) => reason);
    expect(error).toMatchObject({
      code: 'ERR_SCHEMA',
      message: expect.stringContaining('count_sale'),
    });
    if (kind !== 'postgres') await to.run(String(error).split('in the target: ')[1] ?? '');
    await streams.start(from, to, tables);
    await expectEqual('sales', 'totals');
  });

  test('a trigger that only the target has keeps running', async () => {
    await both('create table visits (id int primary key)');
    await to.run('create table audit (id int)');
    await to.run(trigger(kind, 'audit_visit', 'visits', 'insert into audit values (new.id)'));
    await from.run('insert into visits values (1)');
    const sync = await streams.start(from, to, ['visits']);
    await sync.copy();
    await sync.caughtUp();
    expect(await to.rows('select * from audit')).toEqual(['1']);
  });

  test.skipIf(kind === 'sqlite')('a stream keeps its mode, and the pool its settings', async () => {
    await both(`create table owners (id int primary key); create table pets (id int primary key,
      owner int,
      foreign key (owner) references owners (id))`);
    await from.run('insert into owners values (1); insert into pets values (1, 1)');
    const start = (writeAs?: 'origin' | 'replica') =>
      streams.start(from, to, ['pets'], { writeAs });
    await (await start('origin')).close();
    const again = await start();
    expect(await again.retry()).toBe(1);
    await again.close();
    await (await start('replica')).close();
    await from.run('insert into pets values (2, 1)');
    expect(await (await start()).retry()).toBe(0);
    await expectEqual('pets');
    await expect(to.run('insert into pets values (3, 9)')).rejects.toThrow(/foreign key/);
  });

  test.skipIf(kind === 'sqlite')('a plain role is told each right that it needs', async () => {
    await both('create table plain (id int primary key)');
    await from.run('insert into plain values (1)');
    const role = await to.addRole();
    await to.run(
      kind === 'postgres'
        ? `drop schema coxswain; create schema coxswain authorization ${role.name}`
        : `grant select, create on * to ${role.name}`,
    );
    const error = await streams.start(from, role, ['plain']).catch((reason: Error) => reason);
    expect(error).toMatchObject({ code: 'ERR_SCHEMA' });
    await to.run(String(error).split('this role: ')[1] ?? '');
    if (kind === 'mysql') {
      await streams.start(from, to, ['plain']);
      for (const table of ['cursor', 'rejected']) {
        await to.run(`grant insert, update, delete on coxswain_${table} to ${role.name}`);
      }
    } else {
      await to.run('alter table plain enable row level security');
      await expect(streams.start(from, role, ['plain'])).rejects.toThrow('bypassrls');
      await to.run(`alter role ${role.name} bypassrls`);
      const replica = streams.start(from, role, ['plain'], { writeAs: 'replica' });
      await expect(replica).rejects.toThrow('may not write as a replica');
    }
    await streams.start(from, role, ['plain']);
    await expectEqual('plain');
  });
});

describe.skipIf(!has('postgres'))('with the same schema in PostgreSQL', () => {
  usePair('postgres');

  test('rows arrive whose references form a cycle and cannot be null', async () => {
    await both(`create table store (id int primary key, manager int not null);
      create table staff (id int primary key, store int not null references store);
      alter table store add foreign key (manager) references staff`);
    await from.run(`with s as (insert into store values (1, 1), (2, 2))
      insert into staff values (1, 1), (2, 2), (3, 2)`);
    const sync = await streams.start(from, to, ['staff', 'store'], { writeAs: 'origin' });
    await expectEqual('staff', 'store');
    await from.run('with s as (delete from store where id = 2) delete from staff where store = 2');
    await sync.caughtUp();
    await expectEqual('staff', 'store');
    await from.run('truncate staff, store');
    await sync.caughtUp();
    await expectEqual('staff', 'store');
  });

  test('a constraint that old rows break is refused by name, or skipped', async () => {
    await both(
      'create table people (id int primary key); create table logins (id int primary key, who int)',
    );
    await from.run('insert into logins values (1, 99)');
    await both(`alter table logins add constraint known
      foreign key (who) references people not valid,
      add constraint kept check (who > 0) not valid, add constraint small
        check (who < 9) not valid`);
    await expect(streams.start(from, to, ['logins'], { writeAs: 'origin' })).rejects.toThrow(
      'constraint known',
    );
    const error = await streams.start(from, to, ['logins']).catch(String);
    await to.run(String(error).split('copied: ')[1] ?? '');
    await streams.start(from, to, ['logins']);
    await expectEqual('logins');
  });

  test('a foreign key that only the target has keeps cascading', async () => {
    await both('create table items (id int primary key)');
    await from.run('insert into items values (1)');
    await to.run('create table marks (item int references items on delete cascade)');
    const sync = await streams.start(from, to, ['items']);
    await to.run('insert into marks values (1)');
    await from.run('delete from items');
    await sync.caughtUp();
    expect(await to.rows('select * from marks')).toEqual([]);
  });

  test('a truncate that the target refuses for one row deletes the others', async () => {
    await both('create table kinds (id int primary key)');
    await from.run('insert into kinds values (1), (2), (3)');
    await to.run('create table uses (kind int references kinds)');
    const sync = await streams.start(from, to, ['kinds']);
    await to.run('insert into uses values (1), (2)');
    await from.run('truncate kinds; insert into kinds values (2)');
    await drained(sync);
    expect(await to.rows('select * from kinds')).toEqual(['1', '2']);
    expect(await rejectedKeys(sync)).toEqual(['1']);
  });
});
