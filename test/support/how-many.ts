// How much a random test tries: a little in CI, and more in `npm run tool -- search`.

/** Name the test `*.random.*`, or the search does not run it. */
export function howMany(quick: number, long: number): number {
  return process.env['LONG'] === undefined ? quick : long;
}
