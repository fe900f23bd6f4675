// V8 watches each object literal in the source. If a collection finds nearly all of its first
// objects alive, as it does in the middle of a batch, later ones are created in the old generation.
// They stay there, with the buffers that they refer to, until the whole heap is collected. With a
// million keys, a first copy then takes half as long again.

export type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

/** Returns an empty object, which V8 does not watch. The caller has to fill in every field. */
export function shortLived<T extends object>(): Mutable<T> {
  return {} as Mutable<T>;
}
