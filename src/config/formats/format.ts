// What each file format provides.
import type { JsonValue } from '../../versions/index.ts';
import type { FileLimits } from '../file-limits.ts';
import type { Steps } from '../slices.ts';
import type { FileDocument } from '../tree.ts';

/** The format of a configuration file. JSON may have comments and trailing commas. */
export type ConfigFormat = 'json' | 'yaml' | 'env' | 'properties';

/** Notes something that the user should know, and the key that it concerns. */
export type Warn = (trouble: string, key?: string) => void;

export interface ParseOptions {
  readonly keepVariables: boolean;
  readonly limits: FileLimits;
  readonly warn: Warn;
}

export interface FileSyntax {
  /** Takes text with LF line ends. Leaves out empty documents. Throws a `LineError`. */
  parse(text: string, options: ParseOptions): FileDocument[] | Steps<FileDocument[]>;
  /**
   * Returns the text of some keys, without its line end. `warn` is told of a key that a reader
   * may misread. Throws ERR_INVALID_OPTION for a key or a value that the format cannot hold.
   */
  print(values: ReadonlyMap<string, JsonValue>, warn: Warn): string;
  readonly FRAME: FileFrame;
  /** True if `print` takes only the strings from `flattened`. */
  readonly IS_FLATTENED?: boolean;
  /** Absent if the format has no nested maps. */
  readonly NESTING?: Nesting;
}

/** The lines of nested maps, as they are at the top level. Each level adds two spaces. */
export interface Nesting {
  readonly field: (name: string, value: JsonValue) => string;
  readonly open: (name: string) => string;
  readonly close?: string;
}

/** What surrounds the results of `print` in a file. */
export interface FileFrame {
  readonly start: string;
  readonly between: string;
  readonly end: string;
  /** The whole of a file without keys. */
  readonly empty: string;
}
