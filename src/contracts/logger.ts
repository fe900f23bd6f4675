// Where a node writes its log messages. A pino logger fits. By default nothing is logged.

/**
 * Receives log lines, as fields and a message. A pino logger fits as it is.
 *
 * @category Pluggable interfaces
 */
export interface Logger {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}
