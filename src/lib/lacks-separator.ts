// A prefix is text, but people type `order` as they would the name of a directory.

/** True if the prefix ends inside a word, and so also matches `orders` and `order-worker`. */
export function lacksSeparator(prefix: string): boolean {
  return /[\p{L}\p{M}\p{N}]$/u.test(prefix);
}
