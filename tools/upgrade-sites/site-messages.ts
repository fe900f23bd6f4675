// What `npm run upgrade:sites` and its sites say to each other.

export interface SiteSettings {
  readonly name: string;
  readonly journals: string;
  /** The folder of the build. */
  readonly build: string;
  readonly site: string;
  readonly data: string;
  readonly http: string;
  /** The site's only member, with its address. */
  readonly members: string;
  /** As the option `peers` of `openCluster` takes them. */
  readonly peers: string;
  readonly secret: string;
}

export type SiteRequest =
  /** Adds these fields to one object, one write for each, and overwrites one text as often. */
  | { readonly type: 'edit'; readonly fields: readonly string[] }
  /** Writes a key with each of these names. */
  | { readonly type: 'write'; readonly keys: readonly string[] }
  | { readonly type: 'epoch' }
  | { readonly type: 'wait' }
  | { readonly type: 'state' };

export interface SiteState {
  /** Equal sites have the same lines. */
  readonly versions: readonly string[];
  /** The number of versions that the keys have had at this site. */
  readonly written: number;
  /** The names of the fields in the object, and in the sides of all conflict records. */
  readonly fields: readonly string[];
  readonly recorded: readonly string[];
}
