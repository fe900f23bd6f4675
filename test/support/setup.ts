// Runs before each test file.
import * as fc from 'fast-check';
import { beforeEach } from 'vitest';
import { TEST_SEED } from './seed.ts';

// By default, fast-check takes its seed from the time of day.
fc.configureGlobal({ seed: TEST_SEED });

// Tests load the development build of lit-html, which warns that it is one.
Object.assign(globalThis, { litIssuedWarnings: new Set(['dev-mode']) });

// Tests cause faults on purpose, which the default logger would print. SHOW_LOG=1 shows them.
if (!process.env['SHOW_LOG'] && !Object.hasOwn(process.stderr, 'dropsLog')) {
  const write = process.stderr.write.bind(process.stderr);
  const isLog = (text: unknown) => typeof text === 'string' && text.startsWith('coxswain: ');
  Object.assign(process.stderr, {
    dropsLog: true,
    write: (...args: Parameters<typeof write>) => isLog(args[0]) || write(...args),
  });
}

if (process.env['TEST_SEED'] !== undefined) {
  beforeEach(({ onTestFailed }) => {
    onTestFailed(() => console.error(`To repeat this run, set TEST_SEED=${TEST_SEED}.`));
  });
}
