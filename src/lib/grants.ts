// Permissions in namespaces, by name or by pattern.
import { checkArgument, checkKnown, isPlainObject, oneOf, type Rule } from './check-arguments.ts';

/** A permission in some namespaces. Grants add up: none takes away what another one gives. */
export interface Grant {
  /** `write` includes `read`. */
  readonly may: 'read' | 'write';
  /**
   * Names, or patterns with a final `*`, such as `dev.*`. No pattern matches a namespace that
   * begins with a dot.
   */
  readonly namespaces: readonly string[];
}

const EXAMPLE = "{ may: 'read', namespaces: ['prod.*'] }";
const GRANTS: Rule = { accepted: `a list such as [${EXAMPLE}]`, accepts: Array.isArray };
const GRANT: Rule = { accepted: `an object such as ${EXAMPLE}`, accepts: isPlainObject };
const NAMES: Rule = { accepted: 'a list of names and patterns', accepts: Array.isArray };
const NAME: Rule = {
  accepted: "a name without '/' and '*', or a pattern with one final '*' and no leading dot",
  accepts: (value) => typeof value === 'string' && /^(?:[^/*]+|(?!\.)[^/*]*\*)$/.test(value),
};
const CONFLICTS = '.conflicts';

/** Returns a copy of the grants. Throws ERR_INVALID_OPTION, whose message begins with `place`. */
export function checkGrants(place: string, grants: unknown): readonly Grant[] {
  checkArgument(place, grants, GRANTS);
  return Array.from(grants as readonly Grant[], (grant, at) => {
    checkArgument(`${place}[${at}]`, grant, GRANT);
    checkKnown(`${place}[${at}].`, grant, ['may', 'namespaces']);
    const { may, namespaces } = grant;
    checkArgument(`${place}[${at}].may`, may, oneOf('read', 'write'));
    checkGrantedNames(`${place}[${at}].namespaces`, namespaces);
    return { may, namespaces: [...namespaces] };
  });
}

/** Throws ERR_INVALID_OPTION unless it gets a list of names and patterns. */
export function checkGrantedNames(place: string, namespaces: readonly string[]): void {
  checkArgument(place, namespaces, NAMES);
  for (const [at, name] of namespaces.entries()) checkArgument(`${place}[${at}]`, name, NAME);
}

export function isGranted(
  grants: readonly Grant[],
  right: Grant['may'],
  namespace: string,
): boolean {
  return grants.some(
    ({ may, namespaces }) =>
      (may === 'write' || right === 'read') && namespaces.some((name) => matches(name, namespace)),
  );
}

export function isPattern(name: string): boolean {
  return name.endsWith('*');
}

/** The namespace whose conflict records are in `namespace`, if it has such records. */
export function ownerOfRecords(namespace: string): string | undefined {
  return namespace.endsWith(CONFLICTS) ? namespace.slice(0, -CONFLICTS.length) : undefined;
}

function matches(name: string, namespace: string): boolean {
  if (!isPattern(name)) return name === namespace;
  if (namespace === '' || namespace.startsWith('.')) return false;
  // `prod.conflicts` has values from the namespace `prod`, which `prod.*` does not match.
  return (ownerOfRecords(namespace) ?? namespace).startsWith(name.slice(0, -1));
}
