// The application of `measureCaptures`. It has a process of its own, so that it does not share an
// event loop with the stream.
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import mysql, { type ConnectionOptions } from 'mysql2/promise';
import { nextMessage } from '../processes/next-message.ts';

export interface StatementsRun {
  readonly ms: number;
  /** What the last statement has returned. */
  readonly rows: unknown;
}

export interface Application {
  /** Sends the statements one after another, over one connection. */
  run(statements: readonly string[]): Promise<StatementsRun>;
  stop(): void;
}

const SELF = fileURLToPath(import.meta.url);

export async function startApplication(address: ConnectionOptions): Promise<Application> {
  const child = fork(SELF, [JSON.stringify(address)]);
  await nextMessage(child);
  return {
    run(statements) {
      child.send(statements);
      return nextMessage(child);
    },
    stop: () => child.disconnect(),
  };
}

if (process.argv[1] === SELF) {
  const address: ConnectionOptions = JSON.parse(String(process.argv[2]));
  const connection = await mysql.createConnection({ ...address, rowsAsArray: true });
  process.once('disconnect', () => connection.destroy());
  process.on('message', async (statements: readonly string[]) => {
    const beganMs = performance.now();
    let rows: unknown;
    for (const statement of statements) [rows] = await connection.query(statement);
    process.send?.({ ms: performance.now() - beganMs, rows } satisfies StatementsRun);
  });
  process.send?.('ready');
}
