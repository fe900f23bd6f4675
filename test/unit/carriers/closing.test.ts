// HttpCarrier can be closed at any time. Nothing of it is left afterwards.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { bundle } from '../../support/bundle.ts';
import { askUs, curl, openCarrier, serve } from '../../support/carriers/sites.ts';
import { REPOSITORY, run } from '../../support/gates/temp-package.ts';
import { Authority } from '../../support/tcp/authority.ts';

const programs = await bundle(['test/unit/carriers/closing-process.ts']);

test('closing ends pending requests, in both directions', async () => {
  const eu = await openCarrier('eu');
  let hears: () => void = () => undefined;
  const heard = new Promise<void>((resolve) => {
    hears = resolve;
  });
  const signals: AbortSignal[] = [];
  const us = await openCarrier('us', (_from, _question, signal) => {
    signals.push(signal);
    if (signals.length === 2) hears();
    return new Promise(() => undefined);
  });
  const address = await serve(us.handler);
  const asked = askUs(eu, address);
  const seen = curl(`${address}/sync`);
  const refused = expect(asked).rejects.toMatchObject({ code: 'ERR_CLOSED', retryable: true });
  await heard;
  await us.close();
  await refused;
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  expect(await seen).toMatchObject({ status: 503, headers: { connection: 'close' } });
  expect((await curl(`${address}/sync`)).status).toBe(503);

  const silent = askUs(eu, await serve(() => undefined));
  const ended = expect(silent).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  await eu.close();
  await ended;
  await expect(askUs(eu, address)).rejects.toMatchObject({ code: 'ERR_CLOSED' });
  await eu.close();
});

test('connections that stay open between requests do not keep the process alive', async () => {
  const authority = new Authority();
  const { cert, key } = authority.issue(['localhost']);
  const [certFile, keyFile] = [join(authority.folder, 'us.pem'), join(authority.folder, 'us.key')];
  writeFileSync(certFile, cert);
  writeFileSync(keyFile, key);
  vi.stubEnv('NODE_EXTRA_CA_CERTS', join(authority.folder, 'ca.pem'));
  const script = join(programs, 'test/unit/carriers/closing-process.mjs');
  const outcome = await run('node', [script, certFile, keyFile], REPOSITORY);
  vi.unstubAllEnvs();
  expect(outcome).toEqual({ code: 0, output: 'http: answer\nhttps: answer\nclosed\n' });
});
