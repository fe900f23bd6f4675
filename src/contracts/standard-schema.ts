// The part of Standard Schema, version 1, that this library calls.

/**
 * A schema from zod, valibot, ArkType or another library that implements
 * [Standard Schema](https://standardschema.dev). It accepts `In`, and returns `Out`.
 *
 * @category Defined machines
 */
export interface StandardSchema<In = unknown, Out = In> {
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaResult<Out> | Promise<SchemaResult<Out>>;
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

/**
 * What a Standard Schema says about a value.
 *
 * @category Defined machines
 */
export type SchemaResult<Out> =
  | { readonly value: Out; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/**
 * One reason why a schema refuses a value. The `cause` of ERR_INVALID_INPUT is a list of these.
 *
 * @category Defined machines
 */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}
