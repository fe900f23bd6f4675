// A run of the playground as the end of an address, so that it can be sent to somebody.
import { ACT_NAMES, type Act, LONGEST_MS, SUBJECTS } from './world.ts';

export interface PlaygroundRun {
  readonly seed: number;
  readonly acts: readonly Act[];
  /** The moment at which the run is paused. */
  readonly atMs?: number | undefined;
}

const ACT = /^(\d+)\.([^.]+)\.([^.]+)$/;
const MAX_SEED = 2 ** 32 - 1;

export function writeRun({ acts, atMs, seed }: PlaygroundRun): string {
  const words = acts.map(({ atMs, member, name }) => `${atMs}.${name}.${member}`);
  const fields = new URLSearchParams({ seed: String(seed), acts: words.join('-') });
  if (atMs !== undefined) fields.set('at', String(Math.round(atMs)));
  return `#${fields}`;
}

/**
 * Returns undefined for an address without a run. Throws a `RangeError` that names the part that
 * makes no sense: another run than the one that was sent would only confuse.
 */
export function readRun(hash: string): PlaygroundRun | undefined {
  const fields = new URLSearchParams(hash.slice(1));
  if (!fields.has('seed') && !fields.has('acts')) return undefined;
  const words = fields.get('acts') ?? '';
  const at = fields.get('at');
  return {
    seed: numberOf('seed', fields.get('seed') ?? '', 1, MAX_SEED),
    acts: (words === '' ? [] : words.split('-')).map(readAct).sort((a, b) => a.atMs - b.atMs),
    atMs: at === null ? undefined : numberOf('at', at, 0, LONGEST_MS),
  };
}

function readAct(word: string): Act {
  const [, at = '', called = '', named = ''] = ACT.exec(word) ?? [];
  const name = ACT_NAMES.find((each) => each === called);
  const member = SUBJECTS.find((each) => each === named);
  if (name === undefined || member === undefined) {
    throw new RangeError(`the address has “${word}” in place of an act, such as 5000.stop.leader`);
  }
  return { atMs: numberOf('the time of an act', at, 0, LONGEST_MS), name, member };
}

function numberOf(what: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= least && value <= most) return value;
  throw new RangeError(`${what} is “${text}” in the address; accepted: ${least} to ${most}`);
}
