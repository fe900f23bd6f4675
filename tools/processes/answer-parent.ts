// The child's side of a `ServiceProcess`. A process that imports this file ends with its parent,
// and reports an uncaught error to it.

export type Reply =
  | { readonly type: 'open' }
  | { readonly type: 'fault'; readonly code: string | undefined }
  | {
      readonly type: 'reply';
      readonly id: number;
      readonly value?: unknown;
      readonly error?: string;
    };

const tell = (reply: Reply, then = () => {}) => process.send?.(reply, undefined, {}, then);

const log = (level: string) => (fields: object, text: string) => {
  const { err, ...rest } = fields as { err?: unknown };
  console.error(new Date().toISOString(), level, text, JSON.stringify(rest), String(err ?? ''));
};

/** The parent keeps the output in a file. */
export const logger = { debug() {}, info: log('info'), warn: log('warn'), error: log('error') };

/** Ends the process. */
export function fail(error: unknown): void {
  console.error(error);
  tell({ type: 'fault', code: (error as { code?: string }).code }, () => process.exit(1));
}

/** Tells the parent that the process is open. `close` runs at SIGTERM. */
export function answerParent<Request>(
  answer: (request: Request) => Promise<unknown>,
  close: () => Promise<void>,
): void {
  process.on('message', (request: Request & { id: number }) => {
    const { id } = request;
    answer(request).then(
      (value) => tell({ type: 'reply', id, value }),
      (error: unknown) => tell({ type: 'reply', id, error: String(error) }),
    );
  });
  process.once('SIGTERM', () => close().then(() => process.exit(), fail));
  tell({ type: 'open' });
}

process.once('disconnect', () => process.exit());
process.on('uncaughtException', fail);
