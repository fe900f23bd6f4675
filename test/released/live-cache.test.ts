// The cache files of `live`, without and with the addresses of their cluster.
import { fileURLToPath } from 'node:url';
import { jsonValues } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { workerAddresses } from '../../src/cluster/cluster-addresses.ts';
import { CacheFile } from '../../src/cluster/keys/cache-file.ts';

async function betaOf(release, urls) {
  const path = fileURLToPath(new URL(`live-cache-${release}.json`, import.meta.url));
  const cluster = { addresses: workerAddresses({ urls }), feed: {} };
  return (await new CacheFile(path, 'flags', jsonValues(), cluster).read()).values.get('beta');
}

test('a cache of 0.2 serves any worker, and one of 0.9 only a worker with its URL', async () => {
  expect(await betaOf('0.2', 'https://b.example.org')).toBe(true);
  expect(await betaOf('0.9', 'https://b.example.org, https://A.example.org:7480/')).toBe(true);
  await expect(betaOf('0.9', 'https://a.example.org:7481')).rejects.toThrow('other addresses');
});
