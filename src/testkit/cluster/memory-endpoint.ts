// The way from a worker to a member in a test cluster. It behaves like a connection: a member that
// is down refuses at once, a crash breaks the requests under way, and a cut link is silent.
import type { CallsEndpoint, Posted } from '../../client/internal.ts';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError, type Outcome } from '../../errors.ts';
import { whenAborted } from '../../host/index.ts';
import type { ApiHandler } from '../../http/index.ts';

export interface ListeningMember {
  /** Undefined until it takes calls. */
  readonly api: Pick<ApiHandler, 'respond'> | undefined;
  /** Aborts when its process ends. */
  readonly ended: AbortSignal;
}

export interface MemoryEndpointParts {
  readonly clock: Clock;
  readonly member: () => ListeningMember | undefined;
  /** Calls `arrive` later, unless the link is cut. */
  readonly carry: (arrive: () => void) => void;
}

export class MemoryEndpoint implements CallsEndpoint {
  readonly url: URL;
  readonly #parts: MemoryEndpointParts;
  readonly #open = new Set<() => void>();

  constructor(url: URL, parts: MemoryEndpointParts) {
    this.url = url;
    this.#parts = parts;
  }

  post(bytes: Uint8Array, silentMs: number): Posted {
    const { carry, clock } = this.#parts;
    const request = Uint8Array.from(bytes);
    let fail: (error: unknown) => void = () => undefined;
    const answered = new Promise<Uint8Array>((resolve, reject) => {
      fail = reject;
      carry(() => {
        const reply = this.#serve(request, ended);
        reply.then(
          (response) => carry(() => resolve(response)),
          (error: unknown) => carry(() => reject(error)),
        );
      });
    });
    const abort = () => fail(this.#lost('the request was given up', 'unknown'));
    const cancel = clock.after(silentMs, () => fail(this.#lost('it was silent', 'unknown')));
    const end = () => {
      cancel();
      this.#open.delete(abort);
    };
    const ended: Promise<void> = answered.then(end, end);
    this.#open.add(abort);
    return { body: answered, abort };
  }

  upgradeOffered(): void {}

  closeIdle(): void {}

  close(): void {
    for (const abort of this.#open) abort();
  }

  #serve(request: Uint8Array, ended: Promise<void>): Promise<Uint8Array> {
    const { api, ended: processEnded } = this.#parts.member() ?? {};
    if (api === undefined) {
      return Promise.reject(this.#lost('it takes no calls', 'not-applied'));
    }
    return new Promise((resolve, reject) => {
      const leave = whenAborted(processEnded, () => reject(this.#lost('it has ended', 'unknown')));
      void api
        .respond(request, ended)
        .then((bytes) => resolve(Uint8Array.from(bytes)), reject)
        .finally(leave);
    });
  }

  #lost(why: string, outcome: Outcome): CoxswainError {
    const message = `no answer from the member ${this.url.hostname}: ${why}`;
    return new CoxswainError('ERR_TRANSPORT', message, { outcome, retryable: true });
  }
}
