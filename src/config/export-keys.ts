// Writes the keys of a namespace as the text of a configuration file.
import type { JsonValue } from '../versions/index.ts';
import { fileValueOf } from './entries.ts';
import { formatOf, loadSyntax } from './formats/choose-format.ts';
import type { ConfigFormat } from './formats/format.ts';
import { type ConfigKeys, checkConfigOptions, listStored } from './options.ts';
import { invalid, MAX_FILE_BYTES } from './tree.ts';

/** The options of `exportKeys`. */
export interface ExportOptions extends ConfigKeys {
  /** The name of the file that the text is meant for. It selects the format, and is not written. */
  readonly file?: string | undefined;
  /** Default: by the extension of `file`, or `json` without one. */
  readonly format?: ConfigFormat | undefined;
}

/**
 * Returns the current keys, all at one revision, as text from which `importKeys` writes the same
 * keys, bytes and content types. Histories, labels and leases are not exported.
 *
 * Rejects with ERR_INVALID_OPTION if the format cannot hold a key, or the text exceeds 64 MiB.
 */
export async function exportKeys(options: ExportOptions): Promise<string> {
  checkConfigOptions('exportKeys', options, {});
  const { file, namespace, prefix = '' } = options;
  const syntax = await loadSyntax(options.format ?? (file === undefined ? 'json' : formatOf(file)));
  const checkSize = (bytes: number): void => {
    if (bytes <= MAX_FILE_BYTES) return;
    throw invalid(`the keys of ${namespace} take over 64 MiB: export one prefix at a time`);
  };
  const values = new Map<string, JsonValue>();
  let bytes = 0;
  for await (const { content, contentType, key } of listStored(options)) {
    if (content === undefined) continue;
    bytes += content.length;
    checkSize(bytes);
    const stored = contentType === undefined ? { content } : { content, contentType };
    values.set(key.slice(prefix.length), fileValueOf(stored));
  }
  const text = syntax.print(values);
  checkSize(Buffer.byteLength(text));
  return text;
}
