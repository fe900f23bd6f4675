// What each file format provides.
import type { JsonValue } from '../../versions/index.ts';
import type { HeapGuard } from '../heap-guard.ts';
import type { Tree } from '../tree.ts';

/** The format of a configuration file. JSON may have comments and trailing commas. */
export type ConfigFormat = 'json' | 'yaml' | 'env';

export interface FileSyntax {
  /** Takes text with LF line ends. Throws a `LineError`. */
  parse(text: string, heap: HeapGuard): Tree;
  /**
   * Returns the text of some keys, without its line end. `warn` is told of a key that a reader
   * may misread. Throws ERR_INVALID_OPTION for a key or a value that the format cannot hold.
   */
  print(
    values: ReadonlyMap<string, JsonValue>,
    warn: (trouble: string, key: string) => void,
  ): string;
  readonly FRAME: FileFrame;
}

/** What surrounds the results of `print` in a file. */
export interface FileFrame {
  readonly start: string;
  readonly between: string;
  readonly end: string;
  /** The whole of a file without keys. */
  readonly empty: string;
}
