// One step that the leader logs to give the stored state what its build declares.
import { messageOf } from '../../../lib/error-helpers.ts';
import type { BlockedAddition } from '../../abilities/index.ts';

/** The history shows such steps as commands with these names, whose input is their title. */
export const ADDITION = 'state()';
export const REWRITE = 'defaults()';

export interface Addition {
  readonly name: typeof ADDITION | typeof REWRITE;
  readonly title: string;
  readonly run: (draft: unknown) => void;
  /** Is called if the step has failed. It may return a smaller step to try instead. */
  readonly failed: (error: unknown) => Addition | undefined;
}

export interface AdditionObstacle extends Omit<BlockedAddition, 'machine'> {
  /** Says what to do, and may name the keys of rows. */
  readonly message: string;
}

/** What the member tells the additions of a machine. */
export interface AdditionPace {
  /** True if the member calls `build` in the background. Otherwise indexes are built at once. */
  readonly buildsAhead: boolean;
  /** True while another member builds an index ahead. That member would pause at the addition. */
  readonly waitsForPeers: boolean;
  /** Changes whenever a step that has had to wait is worth another attempt. */
  progress: number;
}

/** The fields and indexes that this process has failed to add, and does not try again. */
export class AdditionAttempts {
  readonly #failures = new Map<string, AdditionObstacle>();
  readonly #pace: AdditionPace;

  constructor(pace: AdditionPace) {
    this.#pace = pace;
  }

  failureOf(title: string): AdditionObstacle | undefined {
    return this.#failures.get(title);
  }

  of(title: string, run: Addition['run']): Addition {
    const failed = (error: unknown) => {
      const advice = 'Create it in a new version, with previous and migrate';
      const message = `${title} cannot be created: ${messageOf(error)}. ${advice}`;
      this.#failures.set(title, { reason: 'failed', subject: title, message });
      this.#pace.progress++;
      return undefined;
    };
    return { name: ADDITION, title, run, failed };
  }
}
