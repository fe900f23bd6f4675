// Writes the keys of a namespace as the text of a configuration file.
import { readMemoryLimits, storedRevision } from '../kv/internal.ts';
import { BOOLEAN, FUNCTION, guard, wholeNumber } from '../lib/check-arguments.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import type { JsonValue } from '../versions/index.ts';
import { fileValueOf } from './entries.ts';
import { fileLimits, MAX_FILE_BYTES, sizeText } from './file-limits.ts';
import { flattened } from './flattened.ts';
import { formatOf, loadSyntax } from './formats/choose-format.ts';
import type { ConfigFormat, FileSyntax, Warn } from './formats/format.ts';
import { printNested } from './nested.ts';
import { type ConfigKeys, checkConfigOptions, listStored } from './options.ts';
import { Slices } from './slices.ts';
import { Warnings } from './warnings.ts';

/** The options of `exportKeys`. */
export interface ExportOptions extends ConfigKeys {
  /** The name of the file that the text is meant for. It selects the format, and is not written. */
  readonly file?: string | undefined;
  /** Default: by the extension of `file`, or `json` without one. */
  readonly format?: ConfigFormat | undefined;
  /** Exports the keys as they were at this revision. Default: the present ones. */
  readonly revision?: number;
  /** True: writes `db.port` as `port` inside `db`, in JSON or YAML. Default false. */
  readonly nested?: boolean | undefined;
  /** Is told of keys that a reader of the file may misread. Default: a process warning. */
  readonly onWarning?: ((message: string) => void) | undefined;
}

/** Keys are printed in groups of about this size, because a parsed value takes far more. */
const GROUP_BYTES = 32 * 1024;

/**
 * Returns the keys, all at one revision, as text from which `importKeys` writes the same
 * keys, bytes and content types. Histories, labels and leases are not exported.
 *
 * Rejects with ERR_INVALID_OPTION if the format cannot hold a key, or the text exceeds 64 MiB or
 * a quarter of the heap.
 */
export async function exportKeys(options: ExportOptions): Promise<string> {
  const bytes = Buffer.concat(await exportPieces(options));
  if (bytes.length <= readMemoryLimits().heapBytes / 4) return bytes.toString();
  const advice = 'export one prefix at a time, or raise --max-old-space-size';
  throw invalidArgument(
    `the keys of ${options.namespace} take over a quarter of the heap: ${advice}`,
  );
}

/**
 * Like `exportKeys`, but returns pieces of whole characters, which are outside the heap.
 *
 * @internal
 */
export async function exportPieces(options: ExportOptions): Promise<readonly Buffer[]> {
  checkConfigOptions('exportKeys', options, {
    nested: BOOLEAN,
    onWarning: FUNCTION,
    revision: guard(wholeNumber(0)),
  });
  const { file, namespace, onWarning } = options;
  const format = options.format ?? (file === undefined ? 'json' : formatOf(file));
  const syntax = await loadSyntax(format);
  const { between, empty, end, start } = syntax.FRAME;
  const warnings = new Warnings();
  const pieces: Buffer[] = [];
  let bytes = end.length;
  for await (const text of textsOf(options, syntax, warnings.add)) {
    const piece = Buffer.from((pieces.length === 0 ? start : between) + text);
    bytes += piece.length;
    if (bytes > MAX_FILE_BYTES) {
      throw invalidArgument(
        `the keys of ${namespace} take over 64 MiB: export one prefix at a time`,
      );
    }
    pieces.push(piece);
  }
  const limit = fileLimits(format).bytes;
  if (bytes > limit) {
    const remedy = 'to import this file, raise --max-old-space-size';
    warnings.add(`with this heap, an import takes ${sizeText(limit)} in this format; ${remedy}`);
  }
  warnings.report(onWarning);
  return [...pieces, Buffer.from(pieces.length === 0 ? empty : end)];
}

async function* textsOf(
  options: ExportOptions,
  syntax: FileSyntax,
  warn: Warn,
): AsyncGenerator<string> {
  if (options.nested !== true) {
    const stored = groupsOf(options);
    const groups = syntax.IS_FLATTENED
      ? flattened(stored, warn, new Slices(options.signal))
      : stored;
    for await (const values of groups) yield syntax.print(values, warn);
  } else if (syntax.NESTING === undefined) {
    throw invalidArgument('nested is only for JSON and YAML files');
  } else yield* printNested(groupsOf(options), syntax.NESTING, syntax.FRAME.between);
}

async function* groupsOf(options: ExportOptions): AsyncGenerator<ReadonlyMap<string, JsonValue>> {
  let values = new Map<string, JsonValue>();
  let bytes = 0;
  const slices = new Slices(options.signal);
  const { namespace, proposer, revision: wanted } = options;
  const revision =
    wanted === undefined ? undefined : await storedRevision(proposer, namespace, wanted, options);
  for await (const { content, contentType, key } of listStored(options, revision)) {
    if (content === undefined) continue;
    const stored = contentType === undefined ? { content } : { content, contentType };
    values.set(key.slice(options.prefix?.length), fileValueOf(stored));
    bytes += key.length + content.length;
    if (bytes < GROUP_BYTES) continue;
    yield values;
    if (slices.isDue) await slices.next();
    values = new Map();
    bytes = 0;
  }
  if (values.size > 0) yield values;
}
