import { expect, onTestFinished, test } from 'vitest';
import { openApp } from './app.ts';

test('a flag is served, and the stock never falls below zero', async () => {
  const { app, close } = await openApp({ data: ':memory:' });
  onTestFinished(close);
  const headers = { 'content-type': 'application/json' };
  const add = (body: string) => app.inject({ method: 'POST', url: '/stock/tea', headers, body });

  await app.inject({ method: 'PUT', url: '/flags/beta', headers, body: 'true' });
  expect((await app.inject('/flags')).json()).toEqual({ beta: true });
  expect((await add('3')).json()).toBe(3);
  expect((await add('-4')).statusCode).toBe(409);
});
