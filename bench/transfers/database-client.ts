// Makes the transfers in PostgreSQL or Redis: database-client.ts transaction|function|redis PORT
import { openPostgres, openRedis } from './database-banks.ts';
import { serveTransfers } from './serve-transfers.ts';

const [mode, port] = [process.argv[2], Number(process.argv[3])];
const opening = mode === 'redis' ? openRedis(port) : openPostgres(port, 32, mode === 'function');
await serveTransfers(await opening);
