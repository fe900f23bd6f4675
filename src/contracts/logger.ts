// Where a node writes its log messages. A pino logger fits. The default prints to stderr.

/**
 * Receives log lines, as fields and a message. A pino logger fits as it is.
 *
 * @category Pluggable interfaces
 */
export interface Logger {
  debug(fields: object, message: string): void;
  /** A line with the field `recovered: true` says that the cause of a warning or error is gone. */
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}
