// The text in which a value of PostgreSQL travels.
//
// For most types a cast to text calls the output function, whose text is what every client shows.
// `pg_cast` lists the exceptions:
//
//   inet       the cast adds the mask of a single host, 10.0.0.1/32, so the output is used
//   boolean    the cast gives true for t, which more targets understand
//   char(n)    the cast drops the padding, which PostgreSQL itself ignores
//   xml        the cast keeps the declaration, which the output may drop
//   cidr, name and "char" have casts that give the same text
//
// An extension or a user may define a cast that gives any text, so their types use the output too.

/** `value` is an expression of the type. A type that is not built in is named with its schema. */
export function usualText(type: string, value: string): string {
  if (type !== 'inet' && !type.includes('.')) return `${value}::text`;
  // `is not null` would be false for a composite value with a null in it.
  return `(case when num_nulls(${value}) = 0 then format('%s', ${value}) end)`;
}

/** Triggers record a key by its cast. Returns the usual text for such a record. */
export function fromRecorded(type: string, text: string): string {
  return type === 'inet' ? text.replace(text.includes(':') ? /\/128$/ : /\/32$/, '') : text;
}
