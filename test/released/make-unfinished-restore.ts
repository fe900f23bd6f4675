// Writes unfinished-restore-0.5.tar.gz: `tsx make-unfinished-restore.ts FOLDER`, then pack the
// subfolder `restored`. Its store is complete, but has not been moved into place.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { recover } from 'coxswain/maintenance';

const [data, backup, restored] = ['a', 'backup', 'restored'].map((name) =>
  join(process.argv[2], name),
);
const self = { id: 'a', address: '127.0.0.1:7400' };
const cluster = await openCluster({ data, members: [self] });
await cluster.keys('shop').set('limit', 1);
await cluster.node.backup(backup);
await cluster.close();
const onProgress = ({ step }) => {
  if (step === 'verify') throw new Error('interrupted');
};
const options = { cluster: 'restored', ...self, onProgress };
await assert.rejects(recover(backup, restored, options), /interrupted/);
