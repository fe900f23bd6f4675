// An edit of all keys with a prefix: an undo, a deletion or an import. The write is conditional on
// the revision of the comparison that the person has seen.
import { looksSecret } from '../masked.ts';
import type { KeyContent } from './content.ts';
import { Edit, type EditParts } from './edit.ts';
import type { KeyPrefix, RollbackPlan, WriteTerms } from './keys-api.ts';

/** The two sides of one key's difference, or the reason why they could not be read. */
export type KeySides =
  readonly [now: KeyContent | undefined, then: KeyContent | undefined] | string;

export interface BulkReview<T> {
  readonly target: T;
  readonly plan: ReviewedPlan;
  /** Only the keys that the person has asked for. Undefined while one is being read. */
  readonly differences: Map<string, KeySides | undefined>;
}

export interface ReviewedPlan extends RollbackPlan {
  readonly warnings?: readonly string[];
  /** The keys that an import leaves with another value than the file's. */
  readonly kept?: readonly string[];
}

/** The values of this many keys are shown without being asked for. */
const SHOWN_AT_ONCE = 5;
const OVERTAKEN =
  'These keys were changed after the comparison. This is the new difference. If a program keeps ' +
  'writing here, stop it, or choose a prefix.';
const NOTHING_LEFT = 'These keys were changed after the comparison, and nothing is left to do.';

export abstract class BulkEdit<T extends KeyPrefix = KeyPrefix> extends Edit {
  namespace: string;
  prefix: string;
  reviewed: BulkReview<T> | undefined;
  /** The revision before the first attempt that may have written a part of the keys. */
  #before: number | undefined;

  constructor(parts: EditParts, namespace: string, prefix: string) {
    super(parts);
    this.namespace = namespace;
    this.prefix = prefix;
  }

  override get isDirty(): boolean {
    return false;
  }

  override get changesNothing(): boolean {
    return this.reviewed === undefined || sizeOf(this.chosenOf(this.reviewed.plan)) === 0;
  }

  /** The plan, with the counts of only those keys that the person wants written. */
  chosenOf(plan: ReviewedPlan): ReviewedPlan {
    return plan;
  }

  /** Reads both sides of a key in the plan. */
  async show(key: string): Promise<void> {
    if (this.reviewed === undefined) return;
    const { differences, plan, target } = this.reviewed;
    if (differences.has(key) && typeof differences.get(key) !== 'string') return;
    differences.set(key, undefined);
    const sides = Promise.all([
      this.contentAt(target, key, plan.revision),
      this.wanted(target, key),
    ]);
    differences.set(key, await sides.catch((error: Error) => error.message));
    this.parts.onChange();
  }

  /** Throws if the input is not valid. */
  protected abstract target(): T;
  /** Without `terms` it only compares. */
  protected abstract send(target: T, terms?: WriteTerms): Promise<ReviewedPlan>;
  /** The content that the key would have afterwards. */
  protected abstract wanted(target: T, key: string): Promise<KeyContent | undefined>;
  protected abstract summary(target: T, plan: ReviewedPlan): string;

  protected async contentAt(
    { namespace }: T,
    key: string,
    revision: number,
  ): Promise<KeyContent | undefined> {
    return (await this.parts.api.get({ namespace, key }, { revision }))?.content;
  }

  protected override async load(): Promise<void> {
    this.step = 'input';
  }

  protected override async review(): Promise<void> {
    await this.#compare(this.target());
    this.step = 'review';
  }

  protected override async save(reason: string): Promise<void> {
    if (this.reviewed === undefined || this.changesNothing) return;
    const { target } = this.reviewed;
    const plan = this.chosenOf(this.reviewed.plan);
    const done = await this.attempt(() => this.send(target, { reason, revision: plan.revision }));
    if (this.isUncertain) this.#before ??= plan.revision;
    if (done === undefined) {
      const { kept = [] } = await this.#compare(target);
      // Somebody else may have left nothing to change, also by creating a key that is then kept.
      const mayBeOurs = this.isUncertain && kept.length <= (plan.kept?.length ?? 0);
      if (!this.changesNothing || !mayBeOurs) {
        this.problem ||= this.changesNothing ? NOTHING_LEFT : OVERTAKEN;
        return;
      }
    }
    this.isUncertain = false;
    const { undoRevision = plan.revision, undoShortages } = done ?? plan;
    const revision = this.#before ?? undoRevision;
    const undo = ` To take that back, choose it under Undo, or undo to revision ${revision}.`;
    this.result = `${this.summary(target, done ?? plan)}${undoShortages.length === 0 ? undo : ''}`;
  }

  async #compare(target: T): Promise<ReviewedPlan> {
    const plan = await this.send(target);
    this.reviewed = { target, plan, differences: new Map() };
    const open = plan.changes.filter(({ key }) => !looksSecret(target.namespace, key));
    await Promise.all(open.slice(0, SHOWN_AT_ONCE).map(({ key }) => this.show(key)));
    return plan;
  }
}

export function sizeOf({ changed, created, deleted }: RollbackPlan): number {
  return created + changed + deleted;
}
