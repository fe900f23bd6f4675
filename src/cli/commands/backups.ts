// The commands `backup` and `restore`. They import `maintenance` on use, because it loads LevelDB.

import { createReadStream, rmSync } from 'node:fs';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CoxswainError, printable } from '../../errors.ts';
import { parseAddress } from '../../host/index.ts';
import { shellWord } from '../../lib/shell-word.ts';
import { withoutUndefined } from '../../lib/without-undefined.ts';
import type { RecoverProgress } from '../../maintenance/index.ts';
import {
  type CliCommand,
  CommandUsageError,
  type Invocation,
  parseTime,
} from '../argument-parser/index.ts';
import { CONNECTION_FLAGS } from '../connection.ts';
import { requestDownload } from '../request.ts';

const STEPS = {
  check: 'step 1 of 3, checking the backup',
  copy: 'step 2 of 3, writing the directory',
  verify: 'step 3 of 3, reading the directory again',
} as const;

export const backup: CliCommand = {
  takes: 'FILE',
  summary: 'saves a backup of the running cluster in a new file, and verifies it; - is stdout',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const [to = ''] = call.args;
    const { complain, isInteractive, print } = call.terminal;
    if (to === '-' && (isInteractive || call.has('json'))) {
      throw new CommandUsageError('- writes bytes to stdout: redirect it, and leave out --json');
    }
    const { isUrl } = await import('../../maintenance/internal.ts');
    if (isUrl(to)) {
      throw new CommandUsageError(
        'FILE is a local path. Only scheduled backups go to an s3:// URL',
      );
    }
    const signal = call.terminal.catchSignals();
    if (to !== '-') {
      const bytes = await save(call, to, signal);
      return call.report({ to, bytes }, `${printable(to)} has a verified backup of ${bytes} bytes`);
    }
    // Nothing is printed before all of it is verified.
    await withTemporaryFile(async (path) => {
      const bytes = await save(call, path, signal);
      for await (const chunk of createReadStream(path, { signal })) await print(chunk);
      await complain(`a verified backup of ${bytes} bytes was written to stdout\n`);
    });
  },
};

async function save(call: Invocation, to: string, signal: AbortSignal): Promise<number> {
  const { verify } = await import('../../maintenance/index.ts');
  const { writeNewFile } = await import('../write-new-file.ts');
  let bytes = 0;
  await writeNewFile(to, signal, async (handle, partial) => {
    for await (const chunk of download(call, signal)) {
      await handle.writeFile(chunk);
      bytes += chunk.length;
      call.terminal.progress(`${Math.floor(bytes / 1e6)} MB saved`);
    }
    const { findings } = await verify(partial);
    if (findings.length === 0) return;
    const message = `the backup is damaged, and was not kept: ${JSON.stringify(findings[0])}`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message);
  });
  return bytes;
}

/** Only the owner can read its folder. It is removed also if a closed pipe ends the process. */
async function withTemporaryFile<T>(work: (path: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'coxswain-'));
  const remove = () => rmSync(folder, { recursive: true, force: true });
  process.once('exit', remove);
  try {
    return await work(join(folder, 'backup'));
  } finally {
    process.off('exit', remove);
    remove();
  }
}

async function* download(call: Invocation, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const response = await requestDownload(call, 'backup', signal);
  try {
    yield* response;
  } catch (cause) {
    const message = 'the member stopped sending before the backup was complete; try again';
    throw new CoxswainError('ERR_TRANSPORT', message, { cause });
  }
}

export const restore: CliCommand = {
  takes: 'FILE',
  summary: 'creates the first member of a new cluster from a backup; - is stdin',
  flags: {
    data: { value: 'DIR', help: 'the new, empty data directory of that member' },
    name: { value: 'NAME', help: "the new cluster's name, not that of the old one" },
    id: { value: 'ID', help: 'the id of the member; default a' },
    address: { value: 'HOST:PORT', help: 'its address for other members; default 127.0.0.1:7400' },
    until: { value: 'INDEX', help: 'stops before this entry' },
    'until-time': {
      value: 'TIME',
      help: "stops after this time, such as '2030-01-31 14:05 +01:00'",
    },
    source: { value: 'ID', help: 'chooses a cluster if the directory has files of several' },
    'dry-run': { help: 'shows what would be restored, and writes nothing' },
  },
  notes:
    'FILE can also be the directory of scheduled backups, which the last four options need. ' +
    'That directory may be s3://BUCKET/PREFIX. ' +
    '--data and --name are required, except with --dry-run.',
  optionNames: { cluster: '--name', untilMs: '--until-time' },
  async run(call) {
    const { recover } = await import('../../maintenance/index.ts');
    const { previewWithProgress } = await import('../../maintenance/internal.ts');
    const { previewLines } = await import('../log/archive-commands.ts');
    const [file = ''] = call.args;
    const time = call.text('until-time');
    const untilMs = time === undefined ? undefined : parseTime('--until-time', time);
    const target = withoutUndefined({
      until: call.number('until'),
      untilMs,
      source: call.text('source'),
    });
    const onFetched = (bytes: number) =>
      call.terminal.progress(`fetching from the store: ${(bytes / 1e6).toFixed(1)} MB`);
    if (call.has('dry-run')) {
      const preview = await previewWithProgress(file, target, onFetched);
      return call.report(preview, previewLines(preview).join('\n'));
    }
    const data = call.required('data');
    const cluster = call.required('name');
    const id = call.text('id') ?? 'a';
    const address = call.text('address') ?? '127.0.0.1:7400';
    parseAddress('--address', address);
    const onProgress = ({ bytes, fetchedBytes, step }: RecoverProgress) => {
      if (fetchedBytes !== undefined) return onFetched(fetchedBytes);
      const size = step === 'copy' ? `: ${Math.floor(bytes / 1e6)} MB` : '';
      call.terminal.progress(`${STEPS[step]}${size}`);
    };
    const options = { cluster, id, address, onProgress, ...target };
    const from = (path: string) => recover(path, data, options);
    const fromStdin = (path: string) =>
      writeFile(path, call.terminal.stdin()).then(() => from(path));
    const found = await (file === '-' ? withTemporaryFile(fromStdin) : from(file));
    const serve = ['--data', data, '--name', cluster, '--members', `${id}=${address}`];
    const lines = [
      ...(found.restored === undefined ? [] : previewLines(found.restored)),
      `${printable(data)} has the data up to entry ${found.last.index}. Start the member with:`,
      `  npx coxswain serve ${serve.map(shellWord).join(' ')}`,
      'If the cluster had machines of its own, add --machines with the module that exports them.',
      'If your own program calls openCluster, start that program with these variables instead:',
      `  COXSWAIN_DATA=${shellWord(data)} COXSWAIN_NAME=${shellWord(cluster)} ` +
        `COXSWAIN_MEMBERS=${shellWord(`${id}=${address}`)}`,
      'With several members, use your usual list instead. Start the others with empty directories.',
      'To replace a site or a hub, keep its COXSWAIN_SITE, COXSWAIN_PEERS and COXSWAIN_DEVICES.',
      'A hub, or a site at a point in time, then syncs only after: npx coxswain peers resume',
      'Outbox messages that were pending will be sent again. On a test copy, start no consumers.',
    ];
    if (found.isDiverged) lines.push('The source had diverged: use another backup if you can.');
    return call.report(found, lines.join('\n'));
  },
};
