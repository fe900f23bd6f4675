// The command `serve`: `openCluster` and a signal handler.
import { openCluster } from '../../cluster/index.ts';
import { printable } from '../../errors.ts';
import { type CliCommand, CommandUsageError, type Flags } from '../command.ts';
import { DEFAULT_HTTP } from '../connection.ts';
import { shellWord } from '../output.ts';

/** Each is the option of `openCluster` with the same name. */
const OPTIONS: Flags = {
  data: { value: 'FOLDER', help: 'the folder of this member; required' },
  http: { value: 'HOST:PORT', help: `the address for clients; default ${DEFAULT_HTTP}` },
  name: { value: 'NAME', help: 'the name of the cluster' },
  id: { value: 'ID', help: 'the id of this member, one of those in --members' },
  members: { value: 'LIST', help: 'all members, as in a=10.0.0.1:7400,b=10.0.0.2:7400' },
  listen: { value: 'HOST:PORT', help: 'where to listen for members, if not at its own address' },
  token: { value: 'TOKEN', help: 'a token with all rights; default: only this machine is served' },
  tokens: { value: 'FILE', help: 'a JSON file with more tokens and their rights' },
};

export const serve: CliCommand = {
  takes: '',
  summary: 'runs a member until SIGINT or SIGTERM; it also reads the variables of openCluster',
  flags: { ...OPTIONS, insecure: { help: 'allows plain text to and from other machines' } },
  async run(call) {
    const { catchSignals, env } = call.terminal;
    if (!call.has('data') && !env['COXSWAIN_DATA']?.trim()) {
      throw new CommandUsageError('the member needs a folder: add --data ./data');
    }
    const stop = catchSignals();
    const http = call.text('http') ?? (env['COXSWAIN_HTTP']?.trim() || DEFAULT_HTTP);
    const options = Object.fromEntries(Object.keys(OPTIONS).map((name) => [name, call.text(name)]));
    const cluster = await openCluster({
      ...options,
      http,
      insecure: call.has('insecure') || undefined,
    });
    // A fault also rejects `closed`, which is awaited below.
    const close = () => void cluster.close().catch(() => undefined);
    if (stop.aborted) close();
    else stop.addEventListener('abort', close);
    const url = `http://${http.replace(/^(0\.0\.0\.0|\[::\]):/, '127.0.0.1:')}`;
    await Promise.all([call.report({ url }, welcome(url)), cluster.closed]);
  },
};

function welcome(url: string): string {
  const flag = url === `http://${DEFAULT_HTTP}` ? '' : ` --url ${shellWord(url)}`;
  return `coxswain is listening at ${printable(url)}. In another terminal, try:

  npx coxswain set flags/beta true${flag}
  npx coxswain get flags/beta${flag}
  npx coxswain watch flags${flag}

The inspector is at ${printable(url)}/inspector/. Ctrl+C stops this member.`;
}
