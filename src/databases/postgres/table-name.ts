// How the name that a host gives to a table is read. Names with capitals, spaces or dots are
// common, so they are taken as they are written. Only if there is no such table, SQL's own rules
// apply.

export interface QualifiedName {
  /** Null: the table that the search path finds. */
  readonly schema: string | null;
  readonly name: string;
}

const PART = '("(?:[^"]|"")+"|[^".]+)';
const SQL_NAME = new RegExp(`^(?:${PART}\\.)?${PART}$`);

/** All tables that `text` may mean, the most likely one first. */
export function readTableName(text: string): readonly QualifiedName[] {
  const dots = [...text.matchAll(/\./g)].map(({ index }) => index);
  const exact = dots.map((at) => ({ schema: text.slice(0, at), name: text.slice(at + 1) }));
  const [, schema, name] = SQL_NAME.exec(text) ?? [];
  const asSql = { schema: schema === undefined ? null : fold(schema), name: fold(name ?? '') };
  return [...exact, { schema: null, name: text }, ...(name === undefined ? [] : [asSql])];
}

/** SQL reads a name without quotes in lower case. */
function fold(part: string): string {
  return part.startsWith('"') ? part.slice(1, -1).replaceAll('""', '"') : part.toLowerCase();
}
