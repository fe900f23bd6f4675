// What the search commands share: whole numbers as options, and the end after a mistake.

export class UsageError extends Error {}

/** Undefined when the option was not given. */
export function wholeNumber(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (text.trim() !== '' && Number.isSafeInteger(value) && value >= 0) return value;
  throw new UsageError(`--${name} is ${text}; accepted: a whole number from 0`);
}

/** Reads a list such as `1,2,8`. */
export function wholeNumbers(name: string, text: string): readonly number[] {
  return text.split(',').flatMap((item) => wholeNumber(name, item) ?? []);
}

export function* seedsFrom(from: number, length: number): Iterable<number> {
  for (let at = 0; at < length; at++) yield from + at;
}

/** The variable SLOWDOWN, by which a slow host divides the work of the search. */
export function slowdown(): number {
  const text = process.env['SLOWDOWN'] || '1';
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new UsageError(`SLOWDOWN is ${text}; accepted: a whole number from 1`);
}

/**
 * Ends the process with the exit code that `main` returns, or with 2 when the command was used
 * incorrectly.
 */
export async function runCommand(
  usage: string,
  main: () => number | Promise<number>,
): Promise<void> {
  // A reader that stops early, such as `head`, has seen enough.
  process.stdout.on('error', () => process.exit(0));
  if (process.argv.includes('--help')) return console.log(usage);
  try {
    process.exitCode = await main();
  } catch (error) {
    // parseArgs throws a TypeError that names the unknown option.
    if (!(error instanceof UsageError) && !(error instanceof TypeError)) throw error;
    console.error(`${error.message}\n${usage}`);
    process.exitCode = 2;
  }
}
