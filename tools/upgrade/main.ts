// npm run upgrade: takes real processes from an earlier build to this one, under load.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { endedCalls, printCalls } from '../processes/calls.ts';
import { runInFolder } from '../processes/findings.ts';
import { runCommand, UsageError } from '../sim/command.ts';
import { type Build, buildCommit, describeBuild, LAST_RELEASE, REPOSITORY } from './builds.ts';
import { Deployment } from './deployment.ts';
import { type CallDetails, type JournalLine, readJournals } from './journal.ts';
import { judgeStages } from './judge.ts';
import { judgeReads, leasedReads } from './judge-reads.ts';
import { RollingUpgrade } from './rolling-upgrade.ts';

const USAGE = `npm run upgrade -- [COMMIT | --built FOLDER] [--leases] [--no-secret] [--keep]

Takes two sites and their workers from an earlier build to this one, with a step back on the way.
One defined machine gets a new version. Others come from the modes of 0.8.0, and are converted.

  COMMIT           the earlier commit, of 0.8.0 or later, which is built in a temporary folder;
                   by default the last release, ${LAST_RELEASE}
  --built FOLDER   a checkout that is built already, in place of COMMIT; it is only read
  --leases         the new members have read leases, and all processes keep reading by lease
  --no-secret      the members are given no secret, so the old ones speak plain text
  --keep           keeps the journals, logs and data of a run without findings too`;

/** Members of an older release cannot serve beside this build. */
const MIN_KV_VERSION = 17;

async function upgrade(folder: string, old: Build, current: Build): Promise<readonly string[]> {
  const deployment = new Deployment(folder);
  const findings = await deployment
    .run(() => new RollingUpgrade(deployment, old, current).run())
    .catch((error: Error) => [`the upgrade has stopped: ${error.message}`]);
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
  const calls = endedCalls<CallDetails>(journal);
  printCalls(calls.filter(({ kind }) => !kind.startsWith('job-')));
  console.log(`Jobs were run ${calls.filter(({ kind }) => kind === 'job-run').length} times.`);
}

await runCommand(USAGE, async () => {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      built: { type: 'string' },
      keep: { type: 'boolean' },
      leases: { type: 'boolean' },
      'no-secret': { type: 'boolean' },
    },
  });
  if (positionals.length > (values.built === undefined ? 1 : 0)) {
    throw new UsageError('give either one commit or --built');
  }
  const current = await describeBuild('new', REPOSITORY);
  return runInFolder('upgrade', values.keep, async (folder) => {
    const built = values.built ?? join(folder, 'old');
    if (values.built === undefined) buildCommit(positionals[0] ?? LAST_RELEASE, built);
    const old = await describeBuild('old', built);
    if (old.kvVersion < MIN_KV_VERSION) {
      throw new UsageError('a rolling upgrade begins at 0.8.0 or later');
    }
    console.log(`From version ${old.kvVersion} of KvMachine to version ${current.kvVersion}.`);
    const both = {
      readsByLease: values.leases === true,
      lacksSecret: values['no-secret'] === true,
    };
    return upgrade(folder, { ...old, ...both }, { ...current, ...both });
  });
});
