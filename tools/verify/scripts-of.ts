// Lets the checks that read dist share one build. Checks run side by side, where a second build
// would delete the files of the first.
import type { Check } from './checks.ts';
import type { Script } from './run-all.ts';

type Ending = ReturnType<Script['run']>;

export function scriptsOf(
  checks: readonly (readonly [name: string, Check])[],
  run: (command: string) => Ending,
): readonly Script[] {
  let build: Ending | undefined;
  const buildAndRun = async ({ commands, readsDist }: Check): Ending => {
    if (readsDist) {
      build ??= run('npm run -s build');
      if ((await build).code !== 0) return build;
    }
    return run(commands.join(' && '));
  };
  return checks.map(([name, check]) => ({ name, run: () => buildAndRun(check) }));
}
