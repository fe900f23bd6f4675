// A cluster that commits is still not healthy while one of its machines needs attention.
import type { MachineSample } from '../../messages.ts';
import { list } from '../format.ts';
import type { PageVerdict } from './judge.ts';

/** A fault of the cluster comes first. A machine never makes the verdict red: writes go on. */
export function includeMachines(
  verdict: PageVerdict,
  machines: readonly Pick<MachineSample, 'level' | 'name'>[],
): PageVerdict {
  const faulty = machines.filter(({ level }) => level !== 'good');
  if (verdict.level !== 'good' || faulty.length === 0) return verdict;
  const names = [...new Set(faulty.map(({ name }) => name))];
  const title =
    names.length === 1
      ? `The machine ${list(names)} needs attention`
      : `The machines ${list(names)} need attention`;
  return { level: 'warn', title, text: verdict.text, todo: 'The Machines tab shows the cause.' };
}
