// npm run signatures: writes the report of the public signatures in dist, so that every change to
// the API shows in a diff. With --check, it writes nothing, and fails if the report is stale.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { extractSignatures } from './extract-signatures.ts';

const REPORT = 'tools/signatures/coxswain.api.md';

const { values } = parseArgs({ options: { check: { type: 'boolean' } } });
const report = extractSignatures(process.cwd());
if (!values.check) writeFileSync(REPORT, report);
else if (!existsSync(REPORT) || readFileSync(REPORT, 'utf8') !== report) {
  spawnSync('diff', ['-u', REPORT, '-'], { input: report, stdio: ['pipe', 'inherit', 'inherit'] });
  console.error(`${REPORT} is stale. If no change breaks a program, run: npm run signatures`);
  process.exitCode = 1;
}
