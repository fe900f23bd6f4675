// Finds the example that a command line names.

export interface ExampleChoice {
  readonly folder: string;
  /** The arguments for the example itself. */
  readonly args: readonly string[];
}

/** `20-job-queue` is called `job-queue`. */
export function nameOf(folder: string): string {
  return folder.replace(/^\d+-/, '');
}

/**
 * Takes a name, a number or a folder. Without one, it chooses the first example. Undefined if there
 * is no such example.
 */
export function chooseExample(
  folders: readonly string[],
  args: readonly string[],
): ExampleChoice | undefined {
  const [typed, ...rest] = args;
  if (typed === undefined || typed.startsWith('-')) return { folder: folders[0] ?? '', args };
  const name = typed.replace(/^(\.\/)?examples\/|\/$/g, '');
  const isNamed = (folder: string) =>
    folder === name || nameOf(folder) === name || Number.parseInt(folder, 10) === Number(name);
  const folder = folders.find(isNamed);
  return folder === undefined ? undefined : { folder, args: rest };
}
