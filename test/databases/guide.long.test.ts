// The programs in the guide run as they stand, apart from the names of the databases.
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { blockWith } from '../../tools/hosts/guides.ts';
import { bundle } from '../support/bundle.ts';
import { mariadb, openMariadb } from '../support/databases/mariadb.ts';
import { openPair, server } from '../support/databases/pair.ts';

/** Returns what the program prints. `answer` gets each question that ends in "press Enter". */
async function run(
  program: string,
  variables = {},
  answer = async (_question: string) => '',
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'coxswain-guide-'));
  await writeFile(join(folder, 'guide.ts'), program);
  const root = await bundle(['guide.ts'], folder);
  const { host = '', port = 0, user = '' } = server ?? {};
  const env = { ...process.env, PGHOST: host, PGPORT: String(port), PGUSER: user, ...variables };
  const running = promisify(execFile)('node', [join(root, 'guide.mjs')], { env });
  const { stdin, stdout: output } = running.child;
  let shown = '';
  output?.on('data', async (text) => {
    shown += text;
    if (!shown.endsWith('press Enter. ')) return;
    const question = shown;
    shown = '';
    stdin?.write(`${await answer(question)}\n`);
  });
  const { stdout } = await running;
  await rm(folder, { recursive: true });
  return stdout;
}

test.skipIf(server === undefined)(
  'the first program of the guide prints what it says',
  async () => {
    const pair = await openPair('guide');
    await pair.both('create table orders (id int primary key)');
    const program = blockWith('tables', 'syncTables')
      .replace("'shop'", `'${pair.from.options.database}'`)
      .replace("'reports'", `'${pair.to.options.database}'`);
    expect(await run(program)).toBe('running\n');
    await pair.close();
  },
);

test.skipIf(server === undefined || mariadb === undefined).each(['accepted', 'corrected'])(
  'the program of the migration guide moves rows and sequences once its finding is %s',
  async (way) => {
    const [pair, { drop, pool }] = [await openPair(`guide_${way}`), await openMariadb('guide')];
    await pool.query(`create table customers (id int auto_increment primary key, name text);
      create table orders (id int auto_increment primary key, customer int,
        foreign key (customer) references customers (id));
      insert into customers (name) values ('Ann'), ('Bo');
      insert into orders (customer) values (2)`);
    const variables = {
      MYSQL_URL: `mysql://${mariadb?.user}@${mariadb?.host}:${mariadb?.port}/coxswain_test_guide`,
      POSTGRES_URL: `postgres:///${pair.to.options.database}`,
    };
    const findings: string[] = [];
    const printed = await run(blockWith('tables', 'cutOver('), variables, async (question) => {
      const name = /^- (\S+):/m.exec(question)?.[1];
      // The first answer is a bare Enter, which must accept nothing.
      if (name === undefined || findings.push(name) === 1) return '';
      if (way === 'accepted') return name;
      await pair.to.query(question.match(/^ {4}.*/gm)?.join('\n') ?? '');
      return '';
    });
    expect(findings).toEqual(['collation', 'collation']);
    expect(printed).toContain('3 rows have moved');
    const found = await pair.to.query("select from customers where name = 'ann'");
    expect(found.rowCount).toBe(way === 'corrected' ? 1 : 0);
    const added = await pair.to.query("insert into customers (name) values ('Cy') returning id");
    expect(added.rows[0].id).toBeGreaterThan(2);
    await expect(pair.to.query('insert into orders (customer) values (9)')).rejects.toThrow('key');
    expect((await pool.query('show triggers'))[0]).toEqual([]);
    await Promise.all([pair.close(), drop()]);
  },
);

/** What the guide takes for granted, and what it says about the result. */
const AROUND_KEYS = [
  `import { createMemoryCluster } from 'coxswain';
import { KvSource } from 'coxswain/databases';
import { KvClient, KvMachine } from 'coxswain/kv';
import pg from 'pg';
const machine = await KvMachine.create();
const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
const node = await cluster.leader();
const [shop, reports] = [new pg.Pool({ database: 'shop' }), new pg.Pool({ database: 'reports' })];
const syncs = [];
{
`,
  `syncs.push(sync);
await sync.caughtUp();
}
{
`,
  `node.whileLeader((leadership) => sync.run(leadership)).catch(console.error);
syncs.push(sync);
await sync.caughtUp();
}
const client = new KvClient({ proposer: node, namespace: 'prices' });
console.log(JSON.stringify((await client.get('tea'))?.content));
console.log((await reports.query('select item, price from prices')).rows);
for (const sync of syncs) await sync.close();
await cluster.close();
await Promise.all([shop.end(), reports.end()]);
`,
];

test.skipIf(server === undefined)('the programs about keys do what the guide says', async () => {
  const pair = await openPair('guide_keys');
  await pair.both('create table prices (item text primary key, price numeric)');
  await pair.from.query("insert into prices values ('tea', 3.20)");
  const guide = await readFile('docs/guide/tables.md', 'utf8');
  const [, section = ''] = guide.split('## Replicated keys');
  const blocks = [...section.matchAll(/```js\n([\s\S]*?)```/g)].map(([, text = '']) => text);
  const [imports = '', ...first] = (blocks[0] ?? '').split('\n\n');
  const prices = first.join('\n').replace('const prices', 'globalThis.prices');
  const program = [imports, AROUND_KEYS[0], prices, AROUND_KEYS[1], blocks[1], AROUND_KEYS[2]]
    .join('\n')
    .replace("'shop'", `'${pair.from.options.database}'`)
    .replace("'reports'", `'${pair.to.options.database}'`);
  expect(await run(program)).toBe(`{"price":"3.20"}\n[ { item: 'tea', price: '3.20' } ]\n`);
  await pair.close();
});
