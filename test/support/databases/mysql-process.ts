// Runs a MariaDB or MySQL server that belongs to a test, on a free port of this machine.
import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../../tools/sim/free-ports.ts';
import { launch, type ServerProcess } from './server-process.ts';

export type MysqlKind = 'mariadb' | 'mysql';

export interface MysqlProcess extends ServerProcess {
  /** Kills the server, and starts it again with its data. */
  restart(): Promise<void>;
}

const run = promisify(execFile);
/** Nobody needs the data after a crash. */
const COMMON = ['--innodb-flush-log-at-trx-commit=0', '--innodb-doublewrite=0'];
const LOG = [
  '--log-bin=binlog',
  '--binlog-format=ROW',
  '--sync-binlog=0',
  '--log-bin-trust-function-creators=1',
];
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

/** Starts an empty server with a binary log. `root` has no password. `stop` removes its folder. */
export async function startMysql(
  kind: MysqlKind,
  program: string,
  flags: readonly string[] = [],
): Promise<MysqlProcess> {
  const folder = mkdtempSync(join(tmpdir(), `coxswain-${kind}-`));
  const remove = () => rmSync(folder, { recursive: true, force: true });
  const place = ['--no-defaults', `--datadir=${folder}/data`, `--user=${userInfo().username}`];
  // A server that starts deletes the temporary tables in its tmpdir, also those of other servers.
  const options = [...place, `--tmpdir=${folder}`, ...COMMON, ...SETTINGS[kind]];
  try {
    if (kind === 'mysql')
      await run(program, [...options, '--skip-log-bin', '--initialize-insecure']);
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
    const all = [...options, ...address, ...LOG, '--max-connections=300', ...flags];
    const start = () => launch(program, all, 'ready for connections');
    let stop = await start();
    const restart = async () => {
      stop = await stop().then(start);
    };
    return { port, restart, stop: () => stop().then(remove) };
  } catch (error) {
    remove();
    throw error;
  }
}
