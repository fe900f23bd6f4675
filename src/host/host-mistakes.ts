// Reports errors that the host's own code throws: event listeners, tracers, loggers. Such an error
// must not stop the library, but must not be hidden either. It is logged or, without a logger,
// becomes a warning of the process.
import type { Logger } from '../contracts/index.ts';
import { printable } from '../errors.ts';
import { unwatched } from './promise-watch.ts';
import { silentLogger } from './silent-logger.ts';
import { stderrLogger } from './stderr-logger.ts';

const defaultLogger = /* @__PURE__ */ guardLogger(stderrLogger);

export class HostMistakes {
  readonly #logger: Logger;
  readonly #warned = new Set<string>();

  constructor(logger: Logger) {
    // Warnings of the process go to stderr too, and are not repeated.
    this.#logger = logger === defaultLogger ? silentLogger : logger;
  }

  /** Logs each error, but emits each warning only once: some functions are called all the time. */
  tell(message: string, err: unknown, fields: object = {}): void {
    this.#logger.error({ err, ...fields }, printable(message));
    const warning = [message, ...Object.values(fields)].join(': ');
    if (this.#logger !== silentLogger || this.#warned.has(warning)) return;
    this.#warned.add(warning);
    warn(warning, err);
  }

  /** Logs a mistake that throws nothing. Without a logger, it is a warning once for each `kind`. */
  warn(kind: string, message: string): void {
    this.#logger.warn({}, message);
    if (this.#logger !== silentLogger || this.#warned.has(kind)) return;
    this.#warned.add(kind);
    warnProcess(printable(message));
  }
}

/**
 * Wraps the host's logger so that it never throws, and gets each message as one safe line. Without
 * a logger, warnings, errors and recoveries go to stderr.
 */
export function guardLogger(logger: Logger | undefined): Logger {
  if (logger === undefined) return defaultLogger;
  let hasWarned = false;
  const guard = (level: keyof Logger) => (fields: object, message: string) => {
    try {
      unwatched(() => logger[level](fields, printable(message)));
    } catch (error) {
      if (!hasWarned) warn(`logger.${level} threw`, error);
      hasWarned = true;
    }
  };
  return {
    debug: guard('debug'),
    info: guard('info'),
    warn: guard('warn'),
    error: guard('error'),
  };
}

function warn(what: string, error: unknown): void {
  warnProcess(`${printable(what)}; this is said only once. ${textOf(error)}`);
}

export function warnProcess(message: string): void {
  process.emitWarning(message, { type: 'CoxswainWarning' });
}

/** The line breaks of a stack stay, but not those of the message at its top. */
function textOf(error: unknown): string {
  if (!(error instanceof Error)) return printable(String(error));
  const message = String(error.message);
  const stack = String(error.stack ?? message).replace(message, () => printable(message));
  return stack.split('\n').map(printable).join('\n');
}
