// Loads every entry point with `require`, and writes to a store in LevelDB.
const { exports: subpaths } = require('coxswain/package.json');
const { KvClient } = require('coxswain/kv');
const { LevelVersionStore } = require('coxswain/level');

// The provider needs an optional package, which this project lacks.
const standalone = Object.keys(subpaths).filter((subpath) => subpath !== './openfeature');
for (const subpath of standalone) require(`coxswain${subpath.slice(1)}`);

LevelVersionStore.open('level').then(async (store) => {
  await new KvClient({ proposer: store, namespace: 'notes' }).set('hello', 'world');
  await store.close();
});
