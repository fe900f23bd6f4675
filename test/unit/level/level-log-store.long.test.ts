import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LevelStorage } from 'coxswain/level';
import { expect, test } from 'vitest';
import { compareWithMemory } from '../../support/disk/random-writes.ts';

test('LevelStorage and MemoryStorage hold the same log after random writes', async () => {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-'));
  try {
    for (let seed = 1; seed <= 3; seed++) {
      await compareWithMemory(seed, 40, () => LevelStorage.open(join(root, String(seed))));
    }
  } finally {
    rmSync(root, { recursive: true });
  }
  expect.hasAssertions();
});
