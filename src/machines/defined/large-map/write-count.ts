// Counts the changes to all `LargeMap`s of this process. A map does not know its machine, but a
// step is synchronous, so the changes that are counted while a step runs are those of the step.

let count = 0;

export function countWrite(): void {
  count++;
}

export function writeCount(): number {
  return count;
}
