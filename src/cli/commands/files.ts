// The commands `import` and `export`.
import { writeFile } from 'node:fs/promises';
import {
  type CliCommand,
  CommandUsageError,
  type Flags,
  printTable,
  table,
} from '../../command-line/index.ts';
import { type ConfigFormat, exportPieces, importKeys } from '../../config/index.ts';
import { CONNECTION_FLAGS, withClient } from '../connection.ts';
import { printableLines } from '../output.ts';
import { writeNewFile } from '../write-new-file.ts';

const FILE_FLAGS: Flags = {
  format: {
    value: 'FORMAT',
    help: 'json, yaml, env or properties; by default the extension decides',
  },
  ...CONNECTION_FLAGS,
};

export const importFile: CliCommand = {
  takes: 'FILE',
  summary: 'adds the keys of a JSON, YAML, .env or .properties file; - reads stdin',
  flags: {
    into: { value: 'NAMESPACE[/PREFIX]', help: 'where the keys go', isRequired: true },
    overwrite: { help: 'also replaces existing keys that have another value' },
    'dry-run': { help: 'shows what would change, and writes nothing' },
    reason: { value: 'TEXT', help: 'the reason, for the history' },
    document: { value: 'WHICH', help: 'of several documents: Spring profiles, or numbers from 1' },
    'keep-variables': { help: 'keeps $NAME in a .env file as text, with or without braces' },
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
        document: call.text('document'),
        keepVariables: call.has('keep-variables'),
        onWarning: (message) => void terminal.complain(`warning: ${message}\n`),
        overwrite: call.has('overwrite'),
        dryRun,
        reason: call.text('reason'),
        signal: stop.signal,
        onProgress,
      }),
    );
    const { added, changed, kept, unchanged } = result;
    function* rows(): Generator<string[]> {
      for (const [action, keys] of Object.entries({ add: added, change: changed, keep: kept })) {
        for (const key of keys) yield [action, key];
      }
    }
    if (!call.has('json')) await printTable(terminal.print, rows());
    const counts = Object.entries({ added, changed, unchanged })
      .map(([what, keys]) => `${keys.length} ${what}`)
      .join(', ');
    const lines = [
      dryRun ? `Dry run, nothing was written: ${counts}` : counts,
      kept.length > 0 && `${kept.length} kept with another value; --overwrite replaces them`,
    ];
    return call.report({ ...result, dryRun }, lines.filter(Boolean).join('\n'));
  },
};

export const exportFile: CliCommand = {
  takes: 'NAMESPACE[/PREFIX]',
  summary: 'prints keys as a file that import reads back; JSON by default',
  flags: {
    to: { value: 'FILE', help: 'writes a new file instead' },
    nested: { help: 'splits names at their dots into nested maps' },
    ...FILE_FLAGS,
  },
  async run(call) {
    const { key: prefix, namespace } = call.prefix();
    const file = call.text('to');
    const format = call.text('format') as ConfigFormat | undefined;
    if (call.has('json') && file === undefined && (format ?? 'json') !== 'json') {
      throw new CommandUsageError(`use either --json or --format ${format}, not both`);
    }
    const { catchSignals, complain, isInteractive, print } = call.terminal;
    const onWarning = (message: string) => void complain(`warning: ${message}\n`);
    // Nothing is printed before the last key is accepted, so a refusal leaves no partial file.
    const pieces = await withClient(call, (proposer) => {
      const nested = call.has('nested');
      return exportPieces({ proposer, namespace, prefix, file, format, nested, onWarning });
    });
    if (file === undefined) {
      for (const piece of pieces) await print(isInteractive ? printableLines(`${piece}`) : piece);
      return;
    }
    await writeNewFile(file, catchSignals(), (handle) => writeFile(handle, pieces));
    return call.report({ to: file }, table([[`${file} was written`]]));
  },
};
