// Finds the checks among the scripts of package.json.
//
// A check that reads dist has a pre-script that builds it, so the check works alone. Checks run
// side by side, where one build would delete the files of another. So equal pre-scripts run once.
import type { Script } from './run-all.ts';

type Ending = ReturnType<Script['run']>;

/** `run` must run a script without its pre-script. */
export function checksOf(
  scripts: Readonly<Record<string, string>>,
  run: (name: string) => Ending,
): readonly Script[] {
  const preparations = new Map<string, Ending>();
  const prepareAndRun = async (name: string): Ending => {
    const command = scripts[`pre${name}`];
    if (command === undefined) return run(name);
    const preparation = preparations.get(command) ?? run(`pre${name}`);
    preparations.set(command, preparation);
    return (await preparation).code === 0 ? run(name) : preparation;
  };
  return Object.keys(scripts)
    .filter((name) => name.startsWith('verify:'))
    .map((name) => ({ name, run: () => prepareAndRun(name) }));
}
