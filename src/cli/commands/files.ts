// The commands `import` and `export`.
import { type ConfigFormat, exportKeys, importKeys } from '../../config/index.ts';
import { type CliCommand, CommandUsageError, type Flags } from '../command.ts';
import { CONNECTION_FLAGS, withClient } from '../connection.ts';
import { printableLines, table } from '../output.ts';
import { writeNewFile } from '../write-new-file.ts';

const FILE_FLAGS: Flags = {
  format: { value: 'FORMAT', help: 'json, yaml or env; by default the extension decides' },
  ...CONNECTION_FLAGS,
};

export const importFile: CliCommand = {
  takes: 'FILE',
  summary: 'adds the keys of a JSON, YAML or .env file; - reads stdin',
  flags: {
    into: { value: 'NAMESPACE[/PREFIX]', help: 'where the keys go; required' },
    overwrite: { help: 'also replaces existing keys that have another value' },
    'dry-run': { help: 'shows what would change, and writes nothing' },
    reason: { value: 'TEXT', help: 'the reason, for the history' },
    ...FILE_FLAGS,
  },
  async run(call) {
    const { args, terminal } = call;
    const [namespace = '', ...prefix] = call.required('into').split('/');
    const isStdin = args[0] === '-';
    if (isStdin && !call.has('format')) throw new CommandUsageError('stdin needs --format');
    const dryRun = call.has('dry-run');
    const stop = new AbortController();
    let interrupted: AbortSignal | undefined;
    const onProgress = (written: number, total: number) => {
      // Once keys are written, Ctrl+C ends the import with an error that counts them.
      interrupted ??= terminal.catchSignals();
      if (interrupted.aborted) stop.abort();
      terminal.progress(`${written} of ${total} keys written`);
    };
    const result = await withClient(call, (proposer) =>
      importKeys({
        proposer,
        namespace,
        prefix: prefix.join('/'),
        file: isStdin ? 'stdin' : args[0],
        content: isStdin ? terminal.stdin() : undefined,
        format: call.text('format') as ConfigFormat | undefined,
        overwrite: call.has('overwrite'),
        dryRun,
        reason: call.text('reason'),
        signal: stop.signal,
        onProgress,
      }),
    );
    const { added, changed, kept, unchanged } = result;
    const rows = Object.entries({ add: added, change: changed, keep: kept }).flatMap(
      ([action, keys]) => keys.map((key) => [action, key]),
    );
    const counts = Object.entries({ added, changed, unchanged })
      .map(([what, keys]) => `${keys.length} ${what}`)
      .join(', ');
    const lines = [
      table(rows),
      dryRun ? `Dry run, nothing was written: ${counts}` : counts,
      kept.length > 0 && `${kept.length} kept with another value; --overwrite replaces them`,
    ];
    return call.report({ ...result, dryRun }, lines.filter(Boolean).join('\n'));
  },
};

export const exportFile: CliCommand = {
  takes: 'NAMESPACE[/PREFIX]',
  summary: 'prints keys as a file that import reads back; JSON by default',
  flags: { to: { value: 'FILE', help: 'writes a new file instead' }, ...FILE_FLAGS },
  async run(call) {
    const { key: prefix, namespace } = call.prefix();
    const [file, format] = [call.text('to'), call.text('format') as ConfigFormat | undefined];
    if (call.has('json') && file === undefined && (format ?? 'json') !== 'json') {
      throw new CommandUsageError(`use either --json or --format ${format}, not both`);
    }
    const text = await withClient(call, (proposer) => {
      return exportKeys({ proposer, namespace, prefix, file, format });
    });
    const { catchSignals, isInteractive, print } = call.terminal;
    if (file === undefined) return void (await print(isInteractive ? printableLines(text) : text));
    await writeNewFile(file, catchSignals(), async (handle) => handle.writeFile(text));
    return call.report({ to: file }, table([[`${file} was written`]]));
  },
};
