// Brings a namespace, or the keys with a prefix, back to a revision. The write is conditional on
// the revision of the comparison that the person has seen.
import { amount } from '../format.ts';
import type { KeyContent } from './content.ts';
import { Edit, type EditParts } from './edit.ts';
import type { RollbackPlan, RollbackTarget } from './keys-api.ts';

/** The two sides of one key's difference, or the reason why they could not be read. */
export type UndoDifference =
  | readonly [now: KeyContent | undefined, then: KeyContent | undefined]
  | string;

export interface UndoReview {
  readonly target: RollbackTarget;
  readonly plan: RollbackPlan;
  /** Only the keys that the person has asked for. Undefined while one is being read. */
  readonly differences: Map<string, UndoDifference | undefined>;
}

/** The values of this many keys are shown without being asked for. */
const SHOWN_AT_ONCE = 5;
const OVERTAKEN =
  'These keys were changed after the comparison. This is the new difference. If a program keeps ' +
  'writing here, stop it, or choose a prefix.';

export class NamespaceUndo extends Edit {
  readonly namespace: string;
  prefix: string;
  /** As it was typed. */
  revision = '';
  /** The revision of the cluster when the dialog was opened. */
  latest = 0;
  reviewed: UndoReview | undefined;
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

  get changesNothing(): boolean {
    return this.reviewed === undefined || sizeOf(this.reviewed.plan) === 0;
  }

  /** Reads both sides of a key in the plan. */
  async show(key: string): Promise<void> {
    if (this.reviewed === undefined) return;
    const { differences, plan, target } = this.reviewed;
    if (differences.has(key) && typeof differences.get(key) !== 'string') return;
    differences.set(key, undefined);
    const at = async ({ revision }: { readonly revision: number }) =>
      (await this.parts.api.get({ namespace: this.namespace, key }, { revision }))?.content;
    const sides = Promise.all([at(plan), at(target)]);
    differences.set(key, await sides.catch((error: Error) => error.message));
    this.parts.onChange();
  }

  protected override async load(): Promise<void> {
    this.latest = (await this.parts.api.list(this.namespace, { limit: 1 })).revision;
    this.step = 'input';
  }

  protected override async review(): Promise<void> {
    // The page groups digits with spaces, and people copy them.
    const digits = this.revision.replace(/\s/g, '');
    if (!/^\d{1,15}$/.test(digits)) throw new Error('A revision is a whole number.');
    const { namespace, prefix } = this;
    await this.#compare({ namespace, prefix, revision: Number(digits) });
    this.step = 'review';
  }

  protected override async save(reason: string): Promise<void> {
    if (this.reviewed === undefined || this.changesNothing) return;
    const { plan, target } = this.reviewed;
    const terms = { reason, revision: plan.revision };
    const done = await this.attempt(() => this.parts.api.rollBackAll(target, terms));
    if (this.isUncertain) this.#before ??= plan.revision;
    if (done === undefined) await this.#compare(target);
    if (done === undefined && !this.changesNothing) {
      this.problem ||= OVERTAKEN;
      return;
    }
    this.isUncertain = false;
    const { undoRevision = plan.revision, undoShortages } = done ?? plan;
    const keys = amount(sizeOf(done ?? plan), 'key is', 'keys are');
    const undo = ` To take that back, undo to revision ${this.#before ?? undoRevision}.`;
    const isUndoable = undoShortages.length === 0;
    this.result = `${keys} back at revision ${target.revision}.${isUndoable ? undo : ''}`;
  }

  async #compare(target: RollbackTarget): Promise<void> {
    const plan = await this.parts.api.rollBackAll(target);
    this.reviewed = { target, plan, differences: new Map() };
    await Promise.all(plan.changes.slice(0, SHOWN_AT_ONCE).map(({ key }) => this.show(key)));
  }
}

export function sizeOf({ changed, created, deleted }: RollbackPlan): number {
  return created + changed + deleted;
}
