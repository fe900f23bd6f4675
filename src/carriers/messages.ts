// What the carrier knows of HTTP, whichever server or client has the connection.

export type Headers = Readonly<Record<string, string>>;

/** A question, as a server has received it. */
export interface Incoming {
  readonly method: string;
  readonly route: Route;
  readonly query: string;
  header(name: string): string | undefined;
  /** Rejects with ERR_COMMAND_TOO_LARGE, before it has read the whole body. */
  read(limits: BodyLimits): Promise<Body>;
  /** Is aborted when nobody waits for the reply any more. */
  readonly gone: AbortSignal;
  /** Resolves when the reply has left this process, or never will. */
  readonly ended: Promise<void>;
}

export interface BodyLimits {
  readonly maxBytes: number;
  /** Is called with the length of each chunk. It throws to refuse the body. */
  readonly onChunk?: (bytes: number) => void;
  /** Ends the reading with its reason. */
  readonly signal?: AbortSignal;
}

/** What follows the path of the carrier. */
export type Route = '' | '/pull' | '/push';

export interface Body {
  readonly bytes: Uint8Array;
  /** Undefined when the bytes are not packed, or no longer. */
  readonly encoding: string | undefined;
}

export interface Reply {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Uint8Array;
}

/** What every reply says about itself, besides its own headers. */
export function headersOf({ body, headers }: Reply): Headers {
  return {
    'content-length': String(body.length),
    'cache-control': 'no-store',
    // Browsers would otherwise guess, and could take a text for a page.
    'x-content-type-options': 'nosniff',
    ...headers,
  };
}

/** Calls another site. */
export interface Caller {
  /** Follows no redirect. Rejects with any error when there is no answer. */
  post(url: URL, headers: Headers, body: Uint8Array, signal: AbortSignal): Promise<Answer>;
  close(): void;
}

export interface Answer {
  readonly status: number;
  header(name: string): string | undefined;
  /** Rejects with ERR_COMMAND_TOO_LARGE, and ends the connection, when the body is longer. */
  read(maxBytes: number): Promise<Body>;
}
