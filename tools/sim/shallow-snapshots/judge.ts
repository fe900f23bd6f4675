// Compares what callers were told with the list of commands that can be read at the end.
import { CoxswainError } from '../../../src/errors.ts';

/** A number is the result of the command: its place in the list, from 1. */
type ToldOfCommand = number | 'applied' | 'not-applied' | 'unknown';

interface SeenList {
  readonly what: string;
  readonly commands: readonly string[];
  /** The list must be this long, because a caller had been told of that place before. */
  readonly least: number;
}

export class ListJudge {
  /** The highest result so far. */
  confirmedLength = 0;
  readonly #told = new Map<string, ToldOfCommand>();
  readonly #seen: SeenList[] = [];
  #complaint: string | undefined;

  /** The number of commands whose callers were told that they are applied. */
  get confirmed(): number {
    const all = [...this.#told.values()];
    return all.filter((told) => told === 'applied' || typeof told === 'number').length;
  }

  sent(command: string): void {
    this.#told.set(command, 'unknown');
  }

  answered(command: string, result: number): void {
    this.#told.set(command, result);
    this.confirmedLength = Math.max(this.confirmedLength, result);
  }

  failed(command: string, error: unknown): void {
    if (error instanceof CoxswainError && error.code !== 'ERR_COMMAND_ENCODING') {
      this.#told.set(command, error.outcome ?? 'unknown');
    } else this.#complaint ??= `the caller of ${command} got ${String(error)}`;
  }

  /** A read or a backup has shown this list. */
  saw(what: string, commands: readonly string[], least: number): void {
    this.#seen.push({ what, commands, least });
  }

  /** Returns what is wrong with the final list, if anything is. */
  judge(final: readonly string[]): string | undefined {
    const places = new Map(final.map((command, at) => [command, at + 1]));
    const twice = final.find((command, at) => places.get(command) !== at + 1);
    if (twice !== undefined) return `${twice} was applied twice`;
    for (const [command, told] of this.#told) {
      const place = places.get(command);
      if (isKept(told, place)) continue;
      const found = place === undefined ? 'missing' : `at place ${place}`;
      return `the caller of ${command} was told ${told}, but it is ${found}`;
    }
    for (const { commands, least, what } of this.#seen) {
      if (commands.length < least) return `${what} has ${commands.length} of ${least} commands`;
      const wrong = commands.findIndex((command, at) => command !== final[at]);
      if (wrong >= 0) return `${what} has ${commands[wrong]} in place of ${final[wrong]}`;
    }
    return this.#complaint;
  }
}

function isKept(told: ToldOfCommand, place: number | undefined): boolean {
  if (typeof told === 'number') return told === place;
  return told === 'unknown' || (told === 'applied') === (place !== undefined);
}
