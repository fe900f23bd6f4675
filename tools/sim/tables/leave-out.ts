// Takes features out of a plan, so that a search can look past a fault that is known already.
import { COLUMN_TYPES } from './column-types.ts';
import { ACTIONS } from './draw-plan.ts';
import { type Plan, SETTINGS, TRAITS } from './plan.ts';

export const FEATURES: readonly string[] = [
  'createTables',
  'cascades',
  'foreign keys',
  ...SETTINGS,
  ...TRAITS,
  ...ACTIONS,
  ...Object.keys(COLUMN_TYPES),
];

export function leaveOut(plan: Plan, features: readonly string[]): Plan {
  const stays = (feature: string) => !features.includes(feature);
  const tables = plan.tables.map((table) => ({
    ...table,
    columns: table.columns.map((each) => (stays(each.type) ? each : { ...each, type: 'int' })),
    references: table.references
      .filter(() => stays('foreign keys'))
      .map((each) => (stays('cascades') ? each : { ...each, action: '' })),
    traits: table.traits.filter(stays),
  }));
  return {
    ...plan,
    target: stays(plan.target) ? plan.target : 'proposed statements',
    settings: plan.settings.filter(stays),
    tables,
    steps: plan.steps.filter(({ action }) => stays(action)),
  };
}
