// Checks what clients were told, once all members are up and no client is active.
import { setImmediate } from 'node:timers/promises';
import { checkLinearizable, type Model, type Operation } from '../../src/testkit/index.ts';
import type { Fate } from './messages.ts';
import type { Everything } from './registers.ts';

const MAX_STEPS = 500_000;

export interface Verdict {
  readonly finding?: string;
  readonly undecided: number;
}

/** Checks key by key, and lets the event loop run in between. */
export async function judgeHistory<S, I, O>(
  what: string,
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
): Promise<Verdict> {
  const byKey = new Map<string | undefined, Operation<I, O>[]>();
  for (const call of history) {
    const calls = byKey.get(call.key);
    if (calls === undefined) byKey.set(call.key, [call]);
    else calls.push(call);
  }
  let undecided = 0;
  for (const [key, calls] of byKey) {
    await setImmediate();
    const report = checkLinearizable(calls, model, { maxSteps: MAX_STEPS });
    if (report.verdict === 'undecided') undecided++;
    if (report.verdict !== 'not-linearizable') continue;
    const { prefix, unexplained } = report;
    const lines = prefix.slice(-20).map((call) => `  ${JSON.stringify(call)}`);
    const text = `${what} ${key}: no order explains ${JSON.stringify(unexplained)}`;
    return { undecided, finding: [text, 'the last calls before it:', ...lines].join('\n') };
  }
  return { undecided };
}

/** Confirmed commands must be applied once, refused ones never, and none twice. */
export function judgeNumbers(
  fates: ReadonlyMap<number, Fate['outcome']>,
  { numbers }: Pick<Everything, 'numbers'>,
): string | undefined {
  const found = new Set(numbers);
  if (found.size < numbers.length) {
    const twice = numbers.filter((number, at) => numbers.indexOf(number) < at);
    return `commands ${twice.slice(0, 10).join()} were applied twice`;
  }
  const wrong = (outcome: Fate['outcome'], isThere: boolean) =>
    [...fates].filter(([number, fate]) => fate === outcome && found.has(number) === isThere);
  const lost = wrong('ok', false);
  if (lost.length > 0) return `${lost.length} acknowledged commands are lost: ${first(lost)}`;
  const ghosts = wrong('failed', true);
  if (ghosts.length === 0) return undefined;
  return `${ghosts.length} commands were refused, but applied: ${first(ghosts)}`;
}

function first(commands: readonly (readonly [number, unknown])[]): string {
  return commands
    .slice(0, 10)
    .map(([number]) => number)
    .join();
}
