// Carries questions from one site to another, and the answers back: by HTTP, or by whatever
// connects the two sites.

/**
 * Answers a question. It may take as long as the question allows. Rejects with a `CoxswainError`.
 */
export type SyncAnswer = (
  /** The name of the site that asks, without its epoch. The carrier vouches for it. */
  from: string,
  question: Uint8Array,
  /** Is aborted when nobody waits for the answer any more. */
  signal: AbortSignal,
) => Promise<Uint8Array>;

export interface AskOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Questions and answers are bytes. A question that begins with `{` is JSON in UTF-8, and so is its
 * answer.
 */
export interface SyncCarrier {
  readonly supports: {
    /** The longest question or answer, in bytes. */
    readonly maxMessageBytes: number;
  };
  /** Is called once, before `ask`. `site` is the name of this site, without its epoch. */
  open(site: string, answer: SyncAnswer): Promise<void>;
  /**
   * Throws ERR_INVALID_OPTION for an address that `ask` could never call. It is called when a peer
   * is added, which may be before `open`.
   */
  checkAddress?(site: string, address: string): void;
  /**
   * Asks a member of another site. Rejects with the error that the other side answered with. Other
   * errors of the way there are ERR_TRANSPORT, and retryable. An error may say in `retryAfterMs`
   * how long to wait.
   */
  ask(
    site: string,
    address: string,
    question: Uint8Array,
    options: AskOptions,
  ): Promise<Uint8Array>;
  /** Ends all questions. Later ones are refused with ERR_CLOSED. */
  close(): Promise<void>;
}
