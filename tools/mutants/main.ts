// npm run tool -- mutants: plants published bugs in the code, one at a time, and expects that some
// layer of the tests fails. Exits with 1 when a bug is not caught or no longer applies, and with 2
// for invalid arguments.
import { CATALOG } from './catalog/index.ts';
import { hunt } from './hunt.ts';
import { parseWanted, USAGE, type Wanted } from './options.ts';

async function main(wanted: Wanted): Promise<number> {
  if (wanted.help) {
    console.log(USAGE);
    return 0;
  }
  if (!wanted.list) return hunt(wanted);
  for (const { bug, name, source } of wanted.mutants) console.log(`${name}: ${bug} [${source}]`);
  return 0;
}

/** Invalid arguments have another exit code than a baseline that fails. */
function wantedOrExit(): Wanted {
  try {
    return parseWanted(process.argv.slice(2), CATALOG, Date.now());
  } catch (error) {
    console.error(error instanceof Error ? error.message : String(error));
    process.exit(2);
  }
}

for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));

process.exitCode = await main(wantedOrExit());
