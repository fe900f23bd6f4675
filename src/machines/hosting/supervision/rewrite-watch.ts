// This member's part in storing the defaults of machines. It looks for the rows that lack
// them, tells each rewrite of a full quota, and paces the attempts at a refused row.
import { inBackground } from '../../../host/index.ts';
import type { DefinedPart } from '../core/defined-part.ts';
import type { SupervisionDeps } from './dependencies.ts';

const RETRY_MS = 1000;

export class RewriteWatch {
  readonly #deps: SupervisionDeps;
  readonly #walking = new Set<string>();
  readonly #retryMs = new Map<string, number>();

  constructor(deps: SupervisionDeps) {
    this.#deps = deps;
  }

  /** The machine must not be busy. */
  tend(part: DefinedPart): void {
    const { clock, logger } = this.#deps;
    const { name: machine, rewrites } = part;
    if (rewrites.length === 0) return;
    const isOpen = rewrites.some(({ isStored }) => !isStored);
    const quota = isOpen ? this.#deps.machine.reachedQuota(machine) : undefined;
    const mayRetry = clock.now() >= (this.#retryMs.get(machine) ?? 0);
    if (mayRetry) this.#retryMs.set(machine, clock.now() + RETRY_MS);
    for (const rewrite of rewrites) {
      rewrite.setFullQuota(quota && `the ${quota.name} quota is full. ${quota.advice}`);
      if (mayRetry) rewrite.retry();
      if (rewrite.isWalking && !this.#walking.has(machine)) void this.#walk(part);
      if (!rewrite.takeCompletion()) continue;
      logger.info({ machine }, `the machine '${machine}' has gained ${rewrite.title}`);
    }
  }

  /** It ends early if the machine is busy, and `tend` then begins it again. It never rejects. */
  async #walk(part: DefinedPart): Promise<void> {
    const { clock, node, signal, wake } = this.#deps;
    const slice = () => {
      if (signal.aborted || part.supervised?.isBusy) return 'ended';
      const rewrite = part.rewrites.find(({ isWalking }) => isWalking);
      return rewrite === undefined ? 'ended' : void rewrite.walk();
    };
    this.#walking.add(part.name);
    try {
      await inBackground(clock, slice);
    } catch (cause) {
      part.supervised?.suspend(cause, node.status().applied);
    }
    this.#walking.delete(part.name);
    wake();
  }
}
