// npm enforces the range of an optional peer in every project that has that package.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

test('no peer dependency stops an installation that worked with 0.6.0', () => {
  const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
  const limited = Object.entries(manifest.peerDependencies).filter(([, range]) => range !== '*');
  expect(Object.fromEntries(limited)).toEqual({
    '@aws-sdk/client-s3': '^3.0.0',
    // The source for the binary log relies on its internals.
    '@vlasky/zongji': '0.9.0',
    'lru-cache': '^11.0.0',
    tarn: '^3.0.0',
  });
});
