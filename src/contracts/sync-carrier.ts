// The request/response transport between sites. It can be HTTP, or anything else that connects
// them.

/**
 * The request handler that a site passes to its carrier. It may take as long as the request allows
 * (long polling). Rejects with a `CoxswainError`.
 */
export type SyncAnswer = (
  /** The name of the requesting site, without its epoch. The carrier has authenticated it. */
  from: string,
  request: Uint8Array,
  /** Aborted when the client no longer waits for the response. */
  signal: AbortSignal,
) => Promise<Uint8Array>;

/** The timeout and the abort signal of one request. */
export interface AskOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Carries requests and responses between sites, as bytes. A request that starts with `{` is UTF-8
 * JSON, and so is its response.
 */
export interface SyncCarrier {
  readonly supports: {
    /** The maximum size of a request or response, in bytes. */
    readonly maxMessageBytes: number;
  };
  /** Called once, before `ask`. `site` is the name of this site, without its epoch. */
  open(site: string, handler: SyncAnswer): Promise<void>;
  /**
   * Throws ERR_INVALID_OPTION for an address that `ask` could never use. Called when a peer is
   * added, which may be before `open`.
   */
  checkAddress?(site: string, address: string): void;
  /**
   * Called before `open`. `digestsOf` returns the SHA-256 digests, in hex, of the secrets that a
   * device has at that moment. A carrier without this method authenticates devices like any site.
   */
  acceptDevices?(digestsOf: (site: string) => readonly string[]): void;
  /**
   * Sends a request to a member of another site, and resolves with the response. If that site
   * responds with an error, rejects with that error. Network failures are a retryable
   * ERR_TRANSPORT. An error may set `retryAfterMs` to say when to retry.
   */
  ask(site: string, address: string, request: Uint8Array, options: AskOptions): Promise<Uint8Array>;
  /** Aborts all pending requests. Later requests are rejected with ERR_CLOSED. */
  close(): Promise<void>;
}
