// Reads the command line and the input, and prints the title.
import { type Input, loadInput } from './input.ts';
import { type Options, parseOptions, USAGE, UsageError } from './options.ts';
import { clean, counted, Output, wantsColour } from './output.ts';
import { Report } from './report.ts';

interface Started extends Pick<Input, 'entries'> {
  readonly options: Options;
  readonly report: Report;
}

/** From now on, an error ends the process with one line. A wrong command line has the code 2. */
export async function start(): Promise<Started> {
  process.on('uncaughtException', (error) => {
    outputTo(process.stderr).failed(error.message);
    process.exit(error instanceof UsageError ? 2 : 1);
  });
  // The reader of a pipe may leave early, as `head` does.
  process.stdout.on('error', () => process.exit(1));

  const options = parseOptions(process.argv.slice(2));
  if (options === 'help') {
    console.log(USAGE);
    process.exit();
  }
  const { entries, files, source } = await loadInput(options.input);
  const out = outputTo(process.stdout);
  out.title(
    'A replicated configuration store, in memory',
    `${options.members} members, seed ${options.seed}; ${counted(entries.length, 'value')} from ` +
      `${counted(files, 'JSON file')}: ${clean(source)}`,
  );
  return { entries, options, report: new Report(out) };
}

function outputTo(stream: NodeJS.WriteStream): Output {
  return new Output(stream, wantsColour(stream, process.env));
}
