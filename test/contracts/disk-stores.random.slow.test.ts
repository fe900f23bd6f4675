// What is on disk passes the suite that every log store must pass, on real files.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileStorage } from 'coxswain/file';
import { LevelStorage } from 'coxswain/level';
import { logStoreSuite } from 'coxswain/testkit';
import { describe, test } from 'vitest';
import { howMany } from '../support/how-many.ts';

const STORAGES = [
  ['FileStorage', FileStorage],
  ['LevelStorage', LevelStorage],
] as const;

describe.each(STORAGES.slice(0, howMany(1, 2)))('%s', (_name, { open }) => {
  const make = async () => {
    const folder = mkdtempSync(join(tmpdir(), 'coxswain-'));
    let storage = await open(folder);
    return {
      store: storage.log,
      reopen: async () => {
        await storage.close();
        storage = await open(folder);
        return storage.log;
      },
      dispose: async () => {
        await storage.close();
        rmSync(folder, { recursive: true });
      },
    };
  };
  for (const { name, run } of logStoreSuite(make)) test(name, run);
});
