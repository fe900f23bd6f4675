// Checks the shape of a membership change. The core decides whether the change is possible.
import type { Member, MembershipChange } from '../../contracts/index.ts';
import {
  checkBoolean,
  checkInteger,
  checkMember,
  checkObject,
  checkText,
  invalidOption,
} from '../../host/index.ts';
import { checkGuards, checkKnown } from '../../lib/check-arguments.ts';

const lists = ['move', 'add', 'learners', 'promote', 'demote', 'remove', 'replace'] as const;

/** The options of `changeMembers` that decide whether the change is made. */
export interface ChangeConditions {
  readonly ifVersion?: number;
  readonly force?: boolean | undefined;
}

/** Throws ERR_INVALID_OPTION. */
export function checkChange(change: MembershipChange, conditions: ChangeConditions = {}): void {
  const { force = false, ifVersion = 0 } = conditions;
  checkBoolean('changeMembers: force', force);
  checkGuards('changeMembers: ', conditions, ['ifVersion']);
  checkInteger('changeMembers: ifVersion', ifVersion, 0, 2 ** 53 - 1);
  checkObject('changeMembers: change', change);
  checkKnown('changeMembers: ', change, lists);
  let named = 0;
  for (const list of lists) {
    const value: unknown = change[list];
    if (value === undefined) continue;
    const name = `changeMembers: ${list}`;
    if (!Array.isArray(value)) throw invalidOption(name, value, 'a list');
    for (const [at, item] of value.entries()) checkItem(list, `${name}[${at}]`, item);
    named += value.length;
  }
  if (named > 0) return;
  const [move, ...others] = lists;
  const accepted = `one with a member in ${others.join(', ')}`;
  throw invalidOption('changeMembers: change', change, `an address in ${move}, or ${accepted}`);
}

function checkItem(list: (typeof lists)[number], name: string, item: unknown): void {
  switch (list) {
    case 'add':
    case 'learners':
    case 'move':
      return checkMember(name, item as Member);
    case 'replace': {
      checkObject(name, item);
      const { by, id } = item as { by: Member; id: unknown };
      checkText(`${name}.id`, id, 255);
      return checkMember(`${name}.by`, by);
    }
    default:
      return checkText(name, item, 255);
  }
}
