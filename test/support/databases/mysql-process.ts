// Runs a MariaDB or MySQL server that belongs to a test, on a free port of this machine.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../../tools/sim/free-ports.ts';
import { launch, type ServerProcess } from './server-process.ts';

export type MysqlKind = 'mariadb' | 'mysql';

const run = promisify(execFile);
/** Nobody needs the data after a crash. */
const COMMON = ['--innodb-flush-log-at-trx-commit=0', '--innodb-doublewrite=0', '--skip-log-bin'];
const SETTINGS: Readonly<Record<MysqlKind, readonly string[]>> = {
  mariadb: ['--debug-no-sync', '--innodb-file-per-table=0', '--character-set-server=utf8mb4'],
  mysql: [
    '--innodb-flush-method=nosync',
    '--innodb-file-per-table=0',
    '--innodb-log-writer-threads=0',
    '--mysqlx=0',
  ],
};

/** Looks at the variable MYSQLD, on PATH, and in /usr/sbin. MariaDB also calls itself `mysqld`. */
export function findMysqlProgram(kind: MysqlKind): string | undefined {
  const { MYSQLD, PATH = '' } = process.env;
  const name = kind === 'mariadb' ? 'mariadbd' : 'mysqld';
  const programs = [...PATH.split(delimiter), '/usr/sbin'].map((folder) => join(folder, name));
  return [...(MYSQLD ? [MYSQLD] : []), ...programs].find((program) => {
    const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
    return status === 0 && stdout.includes('MariaDB') === (kind === 'mariadb');
  });
}

/** Starts an empty server, whose user `root` has no password. `stop` removes its folder. */
export async function startMysql(
  kind: MysqlKind,
  program: string,
  flags: readonly string[] = [],
): Promise<ServerProcess> {
  const folder = mkdtempSync(join(tmpdir(), `coxswain-${kind}-`));
  const remove = () => rmSync(folder, { recursive: true, force: true });
  const place = ['--no-defaults', `--datadir=${folder}/data`, `--user=${userInfo().username}`];
  const options = [...place, ...COMMON, ...SETTINGS[kind]];
  try {
    if (kind === 'mysql') await run(program, [...options, '--initialize-insecure']);
    else {
      const installer = join(dirname(program), '../bin/mariadb-install-db');
      await run(installer, [
        ...options,
        '--auth-root-authentication-method=normal',
        '--skip-test-db',
      ]);
    }
    const port = await freePort();
    const address = [`--port=${port}`, '--bind-address=127.0.0.1', `--socket=${folder}/socket`];
    const stop = await launch(
      program,
      [...options, ...address, '--max-connections=300', ...flags],
      'ready for connections',
    );
    return { port, stop: () => stop().then(remove) };
  } catch (error) {
    remove();
    throw error;
  }
}
