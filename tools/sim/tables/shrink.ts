// Makes a failing plan smaller, for as long as it fails in the same way.
import { freeColumns, type Plan, type Table } from './plan.ts';

type Simplification = (plan: Plan, at: number) => Plan | undefined;

function without<T>(items: readonly T[], at: number, count = 1): readonly T[] {
  return items.toSpliced(at, count);
}

/** The plan with the `at`-th of all variants that `vary` gives for its tables. */
function varyTables(vary: (table: Table) => readonly Table[]): Simplification {
  return (plan, at) => {
    const table = plan.tables.flatMap(vary)[at];
    return (
      table && { ...plan, tables: plan.tables.map((each) => (each.id === table.id ? table : each)) }
    );
  };
}

function dropSteps(count: number): Simplification {
  return (plan, at) =>
    at * count < plan.steps.length
      ? { ...plan, steps: without(plan.steps, at * count, count) }
      : undefined;
}

const dropTable: Simplification = (plan, at) => {
  const id = plan.tables[at]?.id;
  if (id === undefined || plan.tables.length === 1) return undefined;
  const tables = without(plan.tables, at).map((table) => ({
    ...table,
    references: table.references.filter(({ parent }) => parent !== id),
  }));
  return { ...plan, tables };
};

const lowerCount: Simplification = (plan, at) => {
  const step = plan.steps.filter(({ count }) => count > 1)[at];
  const smaller = step && { ...step, count: Math.floor(step.count / 2) };
  return smaller && { ...plan, steps: plan.steps.map((each) => (each === step ? smaller : each)) };
};

const SIMPLIFICATIONS: readonly Simplification[] = [
  dropTable,
  dropSteps(4),
  dropSteps(1),
  (plan, at) => {
    // The tables have columns for this one.
    const setting = plan.settings.filter((each) => each !== 'timestamps')[at];
    return setting && { ...plan, settings: plan.settings.filter((each) => each !== setting) };
  },
  varyTables((table) =>
    table.references.map((_, at) => ({ ...table, references: without(table.references, at) })),
  ),
  varyTables((table) =>
    table.traits.includes('audit table')
      ? []
      : table.traits.map((_, at) => ({ ...table, traits: without(table.traits, at) })),
  ),
  varyTables((table) =>
    freeColumns(table)
      .filter(({ name }) => name !== 'updated_at' && name !== 'entry')
      .map((column) => ({ ...table, columns: table.columns.filter((each) => each !== column) })),
  ),
  lowerCount,
];

export async function shrink(
  failing: Plan,
  fails: (plan: Plan) => Promise<boolean>,
): Promise<Plan> {
  let plan = failing;
  for (let before: Plan | undefined; before !== plan;) {
    before = plan;
    for (const simplify of SIMPLIFICATIONS) {
      for (let at = 0, smaller = simplify(plan, 0); smaller; smaller = simplify(plan, at)) {
        if (await fails(smaller)) plan = smaller;
        else at++;
      }
    }
  }
  return plan;
}
