// The carrier's view of HTTP requests and responses, independent of any server or client library.
import type { BodyLimits, HttpHeaders } from '../http/common/index.ts';

/** A request that a server has received. */
export interface IncomingRequest {
  readonly method: string;
  readonly route: SyncRoute;
  readonly query: string;
  header(name: string): string | undefined;
  /** Rejects with ERR_COMMAND_TOO_LARGE, before it has read the whole body. */
  read(limits: BodyLimits): Promise<EncodedBody>;
  /** Aborted when the client no longer waits for the response. */
  readonly gone: AbortSignal;
  /** Resolves when the response has been sent, or can no longer be sent. */
  readonly ended: Promise<void>;
}

/** The part of the path that follows the carrier's mount path. */
export type SyncRoute = '' | '/pull' | '/push';

export interface EncodedBody {
  readonly bytes: Uint8Array;
  /** Undefined if the bytes were not compressed, or are already decompressed. */
  readonly encoding: string | undefined;
}

/** Sends HTTP requests to other sites. */
export interface HttpClient {
  /** Does not follow redirects. If there is no response, it may reject with any error. */
  post(
    url: URL,
    headers: HttpHeaders,
    body: Uint8Array,
    signal: AbortSignal,
  ): Promise<IncomingResponse>;
  close(): void;
}

export interface IncomingResponse {
  readonly status: number;
  header(name: string): string | undefined;
  /** If the body is longer, rejects with ERR_COMMAND_TOO_LARGE and closes the connection. */
  read(maxBytes: number): Promise<EncodedBody>;
}
