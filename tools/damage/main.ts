// npm run tool -- damage: damages copies of a small member's folder, one place at a time, and opens
// each. Every damage must be noticed: no copy may return other data than was written, or less. Then
// it flips bits on one of three members, which must end with all data, without an operator.
import { parseArgs } from 'node:util';
import { runCommand, UsageError, wholeNumber } from '../sim/command.ts';
import { damageCluster } from './damage-cluster.ts';
import { damageFolders } from './damage-folders.ts';
import type { Scope } from './damages.ts';

const usage = `npm run tool -- damage OPTIONS
  --every N     flips a bit of every Nth byte only (1)
  --from F      from that byte on (0)
  --cluster     only the flips on one of three members`;

const options = {
  every: { type: 'string' },
  from: { type: 'string' },
  cluster: { type: 'boolean' },
} as const;

async function main(): Promise<number> {
  const { values } = parseArgs({ options });
  const [every, from] = [wholeNumber('every', values.every), wholeNumber('from', values.from)];
  if (every === 0) throw new UsageError('--every is 0: that damages nothing');
  const scope = { every: every ?? 1, from: from ?? 0 };
  const found = values.cluster ? 0 : await tryFolders(scope);
  const { findings, flips, kinds } = await damageCluster(scope);
  for (const finding of findings) console.log(`FOUND ${finding}`);
  console.log(`${flips} flipped bits on one of three members, with ${kinds} different effects`);
  console.log(`${findings.length} of those did not end with all data on all three`);
  return found + findings.length === 0 ? 0 : 1;
}

async function tryFolders(scope: Scope): Promise<number> {
  const report = await damageFolders(scope, console.log);
  for (const finding of report.findings) console.log(`FOUND ${finding}`);
  const { findings, refused, sound, total } = report;
  console.log(`${total} damaged copies: ${refused} were refused, ${sound} still had all data`);
  console.log(`${findings.length} returned other data than was written`);
  return findings.length;
}

await runCommand(usage, main);
