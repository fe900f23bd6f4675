// Writes a folder with a shallow snapshot, and the machine's database beside it:
// tsx --tsconfig tsconfig.dev.json test/released/make-shallow.ts FOLDER
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestDatabase } from '../support/cluster/stored-replica.ts';
import { openMember } from './shallow.ts';

const [, , root = ''] = process.argv;
const database = new TestDatabase();
const node = await openMember(join(root, 'member'), database);
await node.propose('plain');
await (await node.openSession()).propose('in a session');
await node.openSession();
await node.close();
writeFileSync(join(root, 'database.json'), JSON.stringify(database.synced));
