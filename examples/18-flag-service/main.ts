// Uses the service in app.ts, and opens it again on the same folder:
// npm run example -- flag-service
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openApp } from './app.ts';

const data = await mkdtemp(join(tmpdir(), 'coxswain-flags-'));
const headers = { 'content-type': 'application/json' };

for (const start of ['first', 'second']) {
  const { app, close } = await openApp({ data });
  console.log(`${start} start: the flags are ${(await app.inject('/flags')).body}`);
  await app.inject({ method: 'PUT', url: '/flags/beta', headers, body: 'true' });
  const { body } = await app.inject({ method: 'POST', url: '/stock/tea', headers, body: '3' });
  console.log(`${start} start: 3 more tea make ${body}`);
  await close();
}
await rm(data, { recursive: true });
