// Finds the children that `on update cascade` would take along when their parent gets another
// unique value. In the source, the old value may have passed to another parent, with its children.
import type { Row } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { withConstants } from '../shared/steps.ts';
import type { SinkDialect, TableLink } from './dialect.ts';
import type { StoredColumn } from './schema.ts';
import { wait } from './work.ts';

/** Whether the foreign key refers to other columns than the key. */
export function isByValue({ foreignKey, parent }: TableLink<StoredColumn>): boolean {
  return parent.key.some(({ name }) => !foreignKey.parentColumns.includes(name));
}

/** `parents` are whole rows that are about to be written. Returns keys. */
export async function readDisplacedChildren<Column extends StoredColumn>(
  dialect: SinkDialect<Column>,
  link: TableLink<Column>,
  parents: readonly Row[],
  limit: number,
  signal: AbortSignal,
): Promise<readonly Row[]> {
  const { foreignKey, parent } = link;
  const columns = parent.columns.filter(
    ({ from, name }) => from.isKey || foreignKey.parentColumns.includes(name),
  );
  const all = withConstants(parent, parents);
  const step = { table: { ...parent, columns }, type: 'put', rows: all } as const;
  const changed = await dialect
    .transact('read', signal, ({ rows }) => wait(rows.findDifferent(step)))
    .catch((error: unknown) => {
      // A value that does not fit the target cannot be compared.
      const fault = dialect.blame(error instanceof CoxswainError ? error.cause : error);
      if (fault?.kind !== 'value') throw error;
      return all;
    });
  if (changed.length === 0) return [];
  return dialect.transact('read', signal, function* ({ rows }) {
    return (yield* wait(rows.readChildren?.(link, changed, limit))) ?? [];
  });
}
