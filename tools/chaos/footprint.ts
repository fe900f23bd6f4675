// Watches the memory and the open files of the member processes. It looks after each round. A
// process that is not restarted must not grow for ever.
import { readdirSync, readFileSync } from 'node:fs';

export interface Taken {
  readonly memoryMib: number;
  /** The number of open files, including sockets. */
  readonly files: number;
}

/** With fewer looks, nothing is reported: a process grows until it is warm. */
const MIN_LOOKS = 12;
const MAY_GROW: Taken = { memoryMib: 100, files: 20 };

export class Footprint {
  readonly #taken = new Map<number, Taken[]>();

  /** `taken` is undefined if the system does not report it. */
  add(process: number, taken: Taken | undefined): void {
    if (taken === undefined) return;
    const looks = this.#taken.get(process) ?? [];
    looks.push(taken);
    this.#taken.set(process, looks);
  }

  /** For each process that has lived long enough: what it took when it was warm, and at the end. */
  compare(): readonly (readonly [warm: Taken, end: Taken])[] {
    const long = [...this.#taken.values()].filter(({ length }) => length >= MIN_LOOKS);
    return long.map((looks) => {
      const quarter = Math.floor(looks.length / 4);
      return [median(looks.slice(quarter, 2 * quarter)), median(looks.slice(-quarter))];
    });
  }

  lines(): readonly string[] {
    return this.compare().map(([warm, end]) => {
      const memory = `${warm.memoryMib.toFixed(0)} MiB, then ${end.memoryMib.toFixed(0)} MiB`;
      return `a process that kept running took ${memory}; files: ${warm.files}, then ${end.files}`;
    });
  }

  finding(): string | undefined {
    const grown = this.compare().find(([warm, end]) => {
      const hasMemory = end.memoryMib - warm.memoryMib > MAY_GROW.memoryMib;
      return hasMemory || end.files - warm.files > MAY_GROW.files;
    });
    return grown === undefined ? undefined : `a process grows: ${JSON.stringify(grown)}`;
  }
}

export function lookAt(process: number): Taken | undefined {
  try {
    const status = readFileSync(`/proc/${process}/status`, 'utf8');
    const memoryMib = Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1]) / 1024;
    return { memoryMib, files: readdirSync(`/proc/${process}/fd`).length };
  } catch {
    return undefined;
  }
}

function median(looks: readonly Taken[]): Taken {
  const middle = (pick: (taken: Taken) => number) =>
    looks.map(pick).sort((a, b) => a - b)[Math.floor(looks.length / 2)] ?? 0;
  return { memoryMib: middle((taken) => taken.memoryMib), files: middle((taken) => taken.files) };
}
