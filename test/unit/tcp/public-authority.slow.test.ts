// A certificate from an authority that the system trusts does not make a caller a member.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { bundle } from '../../support/bundle.ts';
import { REPOSITORY, run } from '../../support/gates/temp-package.ts';
import { Authority } from '../../support/tcp/authority.ts';

const programs = await bundle(['test/unit/tcp/public-authority-process.ts']);

/**
 * The faults of a member that is shown such a certificate: with a secret, and with certificates.
 */
async function faultsIn(
  variable: string,
  settingOf: (folder: string) => string,
): Promise<string[]> {
  const authority = new Authority();
  const { cert, key } = authority.issue(['a']);
  const files = [cert, key].map((text, at) => {
    const path = join(authority.folder, `public-${at}`);
    writeFileSync(path, text);
    return path;
  });
  vi.stubEnv(variable, settingOf(authority.folder));
  const script = join(programs, 'test/unit/tcp/public-authority-process.mjs');
  const { code, output } = await run('node', [script, ...files], REPOSITORY);
  vi.unstubAllEnvs();
  expect(code).toBe(0);
  return output.split('\n').filter((line) => line.startsWith('fault: '));
}

test('a certificate from a public authority makes nobody a member', async () => {
  const faults = await faultsIn('NODE_EXTRA_CA_CERTS', (folder) => join(folder, 'ca.pem'));
  expect(faults).toEqual([
    'fault: the other side does not know the secret',
    expect.stringMatching(/certificate of a is not accepted|refused/),
  ]);
});

test('a process that accepts all certificates still checks who is a member', async () => {
  expect(await faultsIn('NODE_TLS_REJECT_UNAUTHORIZED', () => '0')).toEqual([
    expect.stringMatching(/does not know the secret|unable to verify/),
    expect.stringMatching(/certificate of a is not accepted|refused/),
  ]);
});
