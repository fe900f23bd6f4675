// A model of a key, for the checker of histories. Its state is the revision of the last write. The
// chronicle knows what a revision contains.
import { type Model, REFUSED } from '../../../../src/testkit/checkers/index.ts';

export interface KeyInput {
  readonly key: string;
  /**
   * The condition: the revision of the last write, 0 if the key must not exist, `any` if it must
   * exist.
   */
  readonly wanted?: number | 'any' | undefined;
  /** The revision of the write, negative for a deletion; undefined for a read. */
  readonly wrote?: number | undefined;
}

/** For a read: the revision, or 0 when the key does not exist. For a write: whether it was done. */
export type KeyOutput = number | boolean;

/** A state is the last write, as in `KeyInput`. */
export const keyModel: Model<number, KeyInput, KeyOutput> = {
  initial: () => 0,
  hash: (state) => state,
  key: ({ key }) => key,
  isRead: (_, { output }) => output !== true,
  step(state, { wanted, wrote }, answer) {
    const now = Math.max(0, state);
    if (typeof answer?.output === 'number') return answer.output === now ? state : REFUSED;
    const holds = wanted === undefined || (wanted === 'any' ? now > 0 : now === wanted);
    if (holds !== (answer?.output ?? true)) return REFUSED;
    if (wrote === undefined) return state;
    return Math.abs(wrote) > Math.abs(state) ? wrote : REFUSED;
  },
};
