// The ninth example: members that know each other by certificates.
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('09-tls');

function hasOpenssl(): boolean {
  try {
    execFileSync('openssl', ['version']);
    return true;
  } catch {
    return false;
  }
}

test('a member is let in with its own certificate only', async ({ skip }) => {
  skip(!hasOpenssl(), 'there is no openssl here to make certificates');
  const { stdout } = await runExample();
  expect(stdout).toContain('ok  three members have committed a command');
  expect(stdout).toContain('the certificate of c does not name c');
  expect(stdout).toContain('ok  c is back, and has everything');
});
