import { CoxswainError, MachineError } from 'coxswain';
import { expect, onTestFinished, test } from 'vitest';
import { openApp } from './app.ts';
import { responseTo } from './error-response.ts';

test('a flag is served, and the stock never falls below zero', async () => {
  const { app, close } = await openApp({ data: ':memory:' });
  onTestFinished(close);
  const headers = { 'content-type': 'application/json' };
  const add = (body: string) => app.inject({ method: 'POST', url: '/stock/tea', headers, body });

  await app.inject({ method: 'PUT', url: '/flags/beta', headers, body: 'true' });
  expect((await app.inject('/flags')).json()).toEqual({ beta: true });
  expect((await add('0.5')).statusCode).toBe(400);
  expect((await add('-1')).statusCode).toBe(404);
  expect((await add('3')).json()).toBe(3);
  const refused = await add('-4');
  expect([refused.statusCode, refused.json().data]).toEqual([409, { left: 3 }]);
});

test('a bug gets the status 500, and an outage gets 503', () => {
  expect(responseTo(new MachineError('TypeError', 'a bug')).status).toBe(500);
  expect(responseTo(new CoxswainError('ERR_TIMEOUT', '', { outcome: 'unknown' })).status).toBe(503);
});
