// The commands `backup` and `restore`. They import `maintenance` on use, because it loads LevelDB.

import type { CliCommand, Invocation } from '../../command-line/index.ts';
import { CoxswainError, printable } from '../../errors.ts';
import { parseAddress } from '../../host/index.ts';
import { CONNECTION_FLAGS } from '../connection.ts';
import { shellWord } from '../output.ts';
import { request } from '../request.ts';
import { writeNewFile } from '../write-new-file.ts';

export const backup: CliCommand = {
  takes: 'FILE',
  summary: 'saves a backup of the running cluster in a new file, and verifies it',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const { verify } = await import('../../maintenance/index.ts');
    const [to = ''] = call.args;
    let bytes = 0;
    const signal = call.terminal.catchSignals();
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
    return call.report({ to, bytes }, `${printable(to)} has a verified backup of ${bytes} bytes`);
  },
};

async function* download(call: Invocation, signal: AbortSignal): AsyncIterable<Uint8Array> {
  const response = await request(call, { path: 'backup', signal });
  try {
    yield* response;
  } catch (cause) {
    const message = 'the member stopped sending before the backup was complete; try again';
    throw new CoxswainError('ERR_TRANSPORT', message, { cause });
  }
}

export const restore: CliCommand = {
  takes: 'FILE',
  summary: 'creates the first member of a new cluster from a backup',
  flags: {
    data: { value: 'FOLDER', help: 'the new, empty folder of that member', isRequired: true },
    name: {
      value: 'NAME',
      help: "the new cluster's name, not that of the old one",
      isRequired: true,
    },
    id: { value: 'ID', help: 'the id of the member; default a' },
    address: { value: 'HOST:PORT', help: 'its address for other members; default 127.0.0.1:7400' },
  },
  async run(call) {
    const { recover } = await import('../../maintenance/index.ts');
    const data = call.required('data');
    const cluster = call.required('name');
    const id = call.text('id') ?? 'a';
    const address = call.text('address') ?? '127.0.0.1:7400';
    parseAddress('--address', address);
    const found = await recover(call.args[0] ?? '', data, { cluster, id, address });
    const serve = ['--data', data, '--name', cluster, '--members', `${id}=${address}`];
    const lines = [
      `${printable(data)} has the data up to entry ${found.last.index}. Start the member with:`,
      `  npx coxswain serve ${serve.map(shellWord).join(' ')}`,
      'If the cluster had machines of its own, add --machines with the module that exports them.',
    ];
    if (found.isDiverged) lines.push('The source had diverged: use another backup if you can.');
    return call.report(found, lines.join('\n'));
  },
};
