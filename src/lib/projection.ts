// Says which parts of an encoded value its reader needs.

/**
 * - `skip`: the value is not created, and is read as 0.
 * - `view`: bytes are not copied, and so keep their whole block in memory.
 * - `items` applies to every item of a list, and `parts` to some items or fields.
 *
 * Everything else is decoded as usual. A reader may also ignore a projection.
 */
export type Projection = 'skip' | 'view' | NestedProjection;

export interface NestedProjection {
  readonly items?: Projection;
  readonly parts?: Readonly<Record<string | number, Projection>>;
}
