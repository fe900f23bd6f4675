// npm run upgrade: takes real processes from an earlier build to this one, under load.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { buildMember } from '../chaos/build-member.ts';
import { runCommand, UsageError } from '../sim/command.ts';
import { type Build, buildCommit, describeBuild, LAST_RELEASE, REPOSITORY } from './builds.ts';
import { Deployment, MEMBERS } from './deployment.ts';
import { type JournalLine, readJournals } from './journal.ts';
import { endedCalls, judgeStages } from './judge.ts';
import { judgeReads, leasedReads } from './judge-reads.ts';
import { RollingUpgrade } from './rolling-upgrade.ts';

const USAGE = `npm run upgrade -- [COMMIT | --built FOLDER] [--legacy | --transactional] \
[--leases] [--keep]

Takes two sites and their workers from an earlier build to this one, with a step back on the way.
Their defined machine is strict, or legacy if the earlier build has no strict machines.

  COMMIT           the earlier commit, which is built in a temporary folder;
                   by default the last release, ${LAST_RELEASE}
  --built FOLDER   a checkout that is built already, in place of COMMIT; it is only read
  --legacy         both releases have a legacy machine
  --transactional  the new release moves a legacy machine to transactional: true
  --leases         the new members have read leases, and all processes keep reading by lease
  --keep           keeps the journals, logs and data of a run without findings too`;

/** The version of KvMachine in the first release with strict machines. */
const STRICT_SINCE = 15;
const SHOWN_FINDINGS = 30;
const WITHOUT_CLUSTER = `The old build has no openCluster, so it runs plain RaftNodes. Left out:
  - old workers and their jobs, because it has neither
  - the defined machine on old members, because it has no defineMachine; the upgrade adds it
  - the checks of the new worker while all members are old, because those serve no workers`;

async function upgrade(folder: string, old: Build, current: Build): Promise<readonly string[]> {
  const program = await buildMember(folder, '../upgrade/service-worker.ts');
  const deployment = new Deployment(program, folder, await findAddresses(2 * MEMBERS.length));
  const findings = await new RollingUpgrade(deployment, folder, old, current)
    .run()
    .catch((error: Error) => [`the upgrade has stopped: ${error.message}`]);
  await deployment.kill();
  const journal = readJournals(folder);
  printFigures(journal);
  if (current.readsByLease) {
    const { length } = journal.filter(({ type }) => type === 'sighting');
    console.log(
      `${length} answers were compared, ${leasedReads(journal)} or more by a read lease.`,
    );
  }
  return [
    ...judgeStages(journal),
    ...(current.readsByLease ? judgeReads(journal) : []),
    ...findings,
  ];
}

function printFigures(journal: readonly JournalLine[]): void {
  const rows: Record<string, Record<string, number>> = {};
  for (const { kind, outcome } of endedCalls(journal)) {
    const row = rows[kind] ?? { confirmed: 0, 'not-applied': 0, unknown: 0 };
    rows[kind] = { ...row, [outcome]: (row[outcome] ?? 0) + 1 };
  }
  const { 'job-run': runs, 'job-wait': _, ...calls } = rows;
  console.table(calls);
  console.log(`Jobs were run ${runs?.['unknown'] ?? 0} times.`);
}

await runCommand(USAGE, async () => {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      built: { type: 'string' },
      keep: { type: 'boolean' },
      leases: { type: 'boolean' },
      legacy: { type: 'boolean' },
      transactional: { type: 'boolean' },
    },
  });
  if (positionals.length > (values.built === undefined ? 1 : 0)) {
    throw new UsageError('give either one commit or --built');
  }
  if (values.legacy && values.transactional) {
    throw new UsageError('--legacy and --transactional exclude each other');
  }
  const current = await describeBuild('new', REPOSITORY);
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-upgrade-'));
  let findings: readonly string[] = [];
  try {
    const built = values.built ?? join(folder, 'old');
    if (values.built === undefined) buildCommit(positionals[0] ?? LAST_RELEASE, built);
    const old = await describeBuild('old', built);
    console.log(`From version ${old.kvVersion} of KvMachine to version ${current.kvVersion}.`);
    if (!old.hasCluster) console.log(WITHOUT_CLUSTER);
    const isStrict = old.kvVersion >= STRICT_SINCE && !values.legacy && !values.transactional;
    const from = isStrict ? 'strict' : 'legacy';
    const to = values.transactional ? 'transactional' : from;
    console.log(`From a ${from} machine to a ${to} one.`);
    const both = { readsByLease: values.leases === true };
    findings = await upgrade(
      folder,
      { ...old, ...both, mode: from },
      { ...current, ...both, mode: to },
    );
  } finally {
    if (findings.length > 0 || values.keep) console.log(`Journals, logs and data: ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
  }
  for (const finding of findings.slice(0, SHOWN_FINDINGS)) console.log(finding);
  console.log(`Findings: ${findings.length}`);
  return findings.length === 0 ? 0 : 1;
});
