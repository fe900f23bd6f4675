// The readers of a source, as each dialect lists and removes them.

/** A stream, as its source knows it. The source records changes for each of its readers. */
export interface SourceReaderInfo {
  /** Streams to different targets may have the same name, so a reader is removed by this id. */
  readonly id: string;
  /** The name of the stream. Undefined if a dump of the schema has brought only its triggers. */
  readonly stream: string | undefined;
  /** The time since the stream's last report, in ms. A running stream reports every 10 s. */
  readonly idleMs: number | undefined;
}

export interface ReaderRegistry {
  /** It needs no stream, and changes nothing. */
  listReaders(signal: AbortSignal): Promise<readonly SourceReaderInfo[]>;
  /** Removes these readers with their triggers. After the last one, it removes all the rest. */
  removeReaders(ids: readonly string[], signal: AbortSignal): Promise<void>;
}

/** For a row with the id, the name of the stream, and the idle time. */
export function readerOf([id, stream, idleMs]: readonly unknown[]): SourceReaderInfo {
  return {
    id: String(id),
    stream: String(stream) || undefined,
    idleMs: Math.round(Number(idleMs)),
  };
}

/** The call that removes a reader, for messages. */
export function removalOf(id: string): string {
  return `sourceReaders(database, { remove: '${id}' })`;
}

/** How messages name the stream of a reader. */
export function streamOf({ stream }: SourceReaderInfo): string {
  return stream === undefined ? 'a stream from a dump' : `the stream "${stream}"`;
}
