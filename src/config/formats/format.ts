// What each file format provides.
import type { JsonValue } from '../../versions/index.ts';
import type { Tree } from '../tree.ts';

/** The format of a configuration file. JSON may have comments and trailing commas. */
export type ConfigFormat = 'json' | 'yaml' | 'env';

export interface FileSyntax {
  /** Takes text with LF line ends. Throws a `LineError`. */
  parse(text: string): Tree;
  /** Throws ERR_INVALID_OPTION for a key or a value that the format cannot hold. */
  print(values: ReadonlyMap<string, JsonValue>): string;
}
