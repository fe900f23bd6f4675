// Long work says how far it has come.
import { expect, test } from 'vitest';
import { systemClock } from '../../src/host/index.ts';
import { lacks, numberedRows, useSides } from '../support/databases/two-sides.ts';

const open = useSides('progress_lines');

for (const source of ['postgres', 'mariadb', 'sqlite']) {
  test.skipIf(lacks(source))(`installing, copying and verifying ${source}`, async () => {
    const { from, sync: start, table } = open(source, 'sqlite');
    const tables = [`${table}_a`, `${table}_b`];
    for (const name of tables) {
      await from.run(`create table ${name} (id int primary key, v text);
        insert into ${name} values ${numberedRows(1, 300)};
        analyze ${source === 'mariadb' ? 'table' : ''} ${name}`);
    }
    // Six seconds pass between any two looks at this clock.
    let aheadMs = 0;
    const now = () => {
      aheadMs += 6000;
      return aheadMs;
    };
    const lines: string[] = [];
    const info = ({ notice }, line: string) => notice && lines.push(line);
    const logger = { debug() {}, info, warn() {}, error() {} };
    const options = {
      capture: 'triggers',
      createTables: true,
      logger,
      clock: { ...systemClock, now },
    };
    await (await start(tables, options)).verify();
    const line = (work: string, unit: string) =>
      expect.stringMatching(`${work}.*: [1-9]\\d* of about \\d+ ${unit}, about \\d+ \\w+ left$`);
    expect(lines).toContainEqual(line(`^copying ${table}_`, 'rows'));
    expect(lines).toContainEqual(line(`^verifying ${table}_`, 'rows'));
    // SQLite creates all triggers in one short transaction.
    if (source !== 'sqlite') expect(lines).toContainEqual(line('installing', '\\w+'));
  });
}
