// Loads every entry point with `require`, and writes to a store in LevelDB.
const { exports: subpaths } = require('coxswain/package.json');
const { KvClient } = require('coxswain/kv');
const { LevelVersionStore } = require('coxswain/level');

for (const subpath of Object.keys(subpaths)) require(`coxswain${subpath.slice(1)}`);

LevelVersionStore.open('level').then(async (store) => {
  await new KvClient({ proposer: store, namespace: 'notes' }).set('hello', 'world');
  await store.close();
});
