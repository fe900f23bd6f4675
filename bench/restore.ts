// Measures how fast an archive is read. The archive has a fixed list of transfers, and every round
// and build reads the same files, each in a new process.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Bench } from './bench.ts';
import { buildsOf, type ComparedBuild, rotated } from './processes/builds.ts';
import { formatNumber } from './report/numbers.ts';
import { median } from './report/statistics.ts';
import type { ArchiveTimes } from './transfers/archive-process.ts';

const PROCESS = fileURLToPath(new URL('./transfers/archive-process.ts', import.meta.url));

export const restore: Bench = {
  name: 'restore',
  async run({ options, progress }) {
    const transfers = options.smoke ? 256 : 200_000;
    const builds = buildsOf(options);
    const root = mkdtempSync(join(tmpdir(), 'coxswain-restore-'));
    const run = async ({ name, nodeFlags }: ComparedBuild, mode: 'read' | 'write') => {
      progress(`restore: ${name} ${mode}s the archive`);
      const args = [...process.execArgv, ...nodeFlags, PROCESS, mode, root, `${transfers}`];
      return (await promisify(execFile)(process.execPath, args)).stdout;
    };
    const records = builds.map((build) => ({ build, rounds: [] as ArchiveTimes[] }));
    try {
      // The other build is usually the older one, and might not read the files of this one.
      await run(builds[1] ?? builds[0], 'write');
      for (let round = 0; round < options.rounds; round++) {
        for (const { build, rounds } of rotated(records, round)) {
          rounds.push(JSON.parse(await run(build, 'read')) as ArchiveTimes);
        }
      }
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
    const rows = Object.keys(records[0]?.rounds[0] ?? {}).flatMap((work) =>
      records.map(({ build, rounds }) => {
        const times = rounds.flatMap((round) => round[work] ?? []);
        const rate = (1000 * transfers) / median(times.map(({ ms }) => ms));
        const cpuUs = (1000 * median(times.map(({ cpuMs }) => cpuMs))) / transfers;
        return [work, build.name, formatNumber(rate), formatNumber(cpuUs)];
      }),
    );
    const title = `restore: reading ${transfers} transfers from the files of three members`;
    const columns = ['work', 'build', 'transfers/s', 'CPU µs'];
    return { tables: [{ title, columns, rows, notes: [] }], records };
  },
};
