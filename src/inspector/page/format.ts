// Formats numbers, times and lists for the page.

export function count(value: number): string {
  return Math.round(value).toLocaleString('en-US').replaceAll(',', '\u202f');
}

/** Formats a number with its singular or plural noun. */
export function amount(value: number, one: string, several: string): string {
  return `${count(value)} ${value === 1 ? one : several}`;
}

export function size(bytes: number): string {
  if (bytes < 1024) return `${count(bytes)} bytes`;
  const [unit, name] = bytes < 2 ** 20 ? [1024, 'KiB'] : [2 ** 20, 'MiB'];
  return `${(bytes / unit).toFixed(1)} ${name}`;
}

/** Formats a measured duration, with as many digits as matter. */
export function duration(ms: number | undefined): string {
  if (ms === undefined) return '–';
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return span(ms);
}

/** Formats how long something has lasted. */
export function span(ms: number): string {
  if (ms < 10_000) return `${(ms / 1000).toFixed(1)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  if (ms < 172_800_000) return `${Math.round(ms / 3_600_000)} h`;
  return `${Math.round(ms / 86_400_000)} days`;
}

export function clock(atMs: number): string {
  return new Date(atMs).toTimeString().slice(0, 8);
}

export function dateAndTime(atMs: number): string {
  // Swedish dates are those of ISO 8601.
  return `${new Date(atMs).toLocaleString('sv')} ${zone(atMs)}`;
}

/** The browser's time zone at that moment, such as `UTC+05:30`. */
export function zone(atMs: number): string {
  const offset = new Date(atMs).toTimeString().slice(12, 17);
  return offset === '+0000' ? 'UTC' : `UTC${offset.slice(0, 3)}:${offset.slice(3)}`;
}

export function list(words: readonly string[]): string {
  if (words.length < 2) return words.join('');
  return `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}

/** The CSS class for a term's colour. Consecutive terms never look alike, and none is red. */
export function hue(term: number): string {
  return `t${term % 4}`;
}
