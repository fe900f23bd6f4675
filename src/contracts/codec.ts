// Turns commands and results into bytes, and back.

/**
 * Converts values to bytes and back.
 *
 * @category Pluggable interfaces
 */
export interface Codec<T> {
  /**
   * Encodes a value. `decode` must return an equal value for these bytes. A value that cannot be
   * encoded must make it throw: the call then fails with ERR_COMMAND_ENCODING.
   */
  encode(value: T): Uint8Array;

  /**
   * Decodes bytes. It must throw for bytes that `encode` did not return, and must not change
   * `bytes`. The value may contain views of them.
   */
  decode(bytes: Uint8Array): T;

  /**
   * True if the bytes that `encode` returns are not used for anything else and never change
   * afterwards. Otherwise the node copies them.
   */
  readonly returnsCopies?: boolean;
}

/**
 * The codecs for the commands and results of a state machine. They must be the same on every
 * member.
 *
 * @category State machines
 */
export interface MachineCodec<C, R> {
  readonly command: Codec<C>;
  readonly result: Codec<R>;
}
