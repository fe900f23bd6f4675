import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import '../../examples/18-flag-service/app.test.ts';

test('the flag service and its unit test are at most 100 lines long', () => {
  const read = (name: string) => readFileSync(`examples/18-flag-service/${name}.ts`, 'utf8');
  expect(['app', 'server', 'app.test'].map(read).join('').split('\n').length).toBeLessThanOrEqual(
    100,
  );
});
