// The MariaDB server for tests: the one that the environment names, or the one of this machine.
import mysql from 'mysql2/promise';

const { MYSQL_HOST = '127.0.0.1', MYSQL_PORT = '3306', MYSQL_USER = 'root' } = process.env;
const options: mysql.PoolOptions = { host: MYSQL_HOST, port: Number(MYSQL_PORT), user: MYSQL_USER };
const trial = mysql.createPool(options);
const refusal = await trial.query('select 1').then(
  () => undefined,
  (error: unknown) => String(error),
);
if (refusal !== undefined) {
  console.warn(`Tests with MariaDB are skipped. ${MYSQL_HOST}:${MYSQL_PORT}: ${refusal}`);
}
await trial.end();

/** Undefined if there is none; the reason has been printed. */
export const mariadb: mysql.PoolOptions | undefined = refusal === undefined ? options : undefined;

export interface MariadbDatabase {
  readonly pool: mysql.Pool;
  drop(): Promise<void>;
}

/** `name` is unique among the test files. */
export async function openMariadb(name: string): Promise<MariadbDatabase> {
  const database = `coxswain_test_${name}`;
  const admin = await mysql.createConnection({ ...mariadb, multipleStatements: true });
  await admin.query(`drop database if exists ${database};
    create database ${database} character set utf8mb4`);
  const pool = mysql.createPool({ ...mariadb, database, multipleStatements: true });
  return {
    pool,
    drop: async () => {
      await pool.end();
      await admin.query(`drop database ${database}`);
      await admin.end();
    },
  };
}
