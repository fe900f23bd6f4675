// Checks of the parts of sync, which a cluster applies before it has loaded the code for sync.
import { type Rule, withMethods } from './check-arguments.ts';

export const STRATEGIES: Rule = {
  accepted: 'a list of strategies, such as a PushStrategy',
  accepts: (value) =>
    Array.isArray(value) &&
    value.every((one) => withMethods('due').accepts(one) && 'batch' in one && 'direction' in one),
};

export const DETECTOR: Rule = { ...withMethods('detect'), accepted: 'a ConflictDetector' };
