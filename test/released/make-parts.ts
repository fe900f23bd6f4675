// Writes folders with incremental snapshots as the library at hand does:
// tsx --tsconfig tsconfig.dev.json test/released/make-parts.ts FOLDER
import { KINDS, openMember } from './parts.ts';

const [, , root = ''] = process.argv;

for (const kind of KINDS) {
  const { keys, kv, ledger, node } = await openMember(root, kind);
  while (kv.versionInForce < 8) await keys.set('first', 'x'.repeat(5000));
  if (kind === 'cluster') await node.propose({ type: 'raise-machines', versions: [['ledger', 1]] });
  await keys.set('removed', 0);
  for (const part of [1, 2, 3]) {
    if (part === 2) await keys.delete('removed');
    for (const at of [1, 2, 3]) await keys.set('counter', 10 * part + at);
    const write = { namespace: 'app', key: `part ${part}`, content: Buffer.from('null') };
    const pin = { namespace: 'app', key: 'counter', version: 3 * part, tag: '' };
    for (const command of [
      { type: 'write', writes: [write, { ...write, key: `also ${part}` }] },
      { type: 'pin', ...pin },
    ]) {
      await node.propose(kind === 'cluster' ? command : { part: 'kv', command });
    }
    await ledger.note(`part ${part}`);
    await node.takeSnapshot();
  }
  await node.close();
}
