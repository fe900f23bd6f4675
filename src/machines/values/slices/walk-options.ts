// What a `StateWalk` is told about the state.

/** An object that keeps its own digest and size, and is saved apart from the slices. */
export interface EmbeddedMap {
  readonly digest: readonly number[];
  readonly heapBytes: number;
  readonly externalBytes: number;
}

export interface WalkOptions {
  /** Is asked once for each instance of a class. Undefined refuses the instance. */
  readonly embed?: (value: object) => EmbeddedMap | undefined;
  /** True for a value of a `LargeMap`, where it makes no difference which parts are read-only. */
  readonly isValue?: boolean;
  /** Tells whether a collection that immer has frozen is accepted. Default: as `isPlain`. */
  readonly allowsGuards?: () => boolean;
  /** Is called once for each object. `depth` is the number of objects around it. */
  readonly visit?: (value: object, depth: number) => void;
  /** True if no object has a getter or a hidden property. It only saves time. */
  readonly isPlain?: boolean;
  /** True if, besides, no two rows of the state's tables share an object. It only saves time. */
  readonly hasSeparateRows?: boolean;
  /** The walk reads these in place of the state and its tables, which may therefore change. */
  readonly views?: ReadonlyMap<object, TableView>;
}

/** The contents of a table, or the fields of the state, at one moment. */
export interface TableView {
  /** Undefined for a `Set` and for a dense array. */
  readonly keys: readonly unknown[] | undefined;
  readonly rows: readonly unknown[];
  /** The `size` or `length` of a table. */
  readonly size: number;
}
