// The names of the service registry's keys. A node has the key `SERVICE/ID`, and what an operator
// has decided about that node is in `SERVICE/.operator/ID`.

export const REGISTRY_NAMESPACE = 'services';
/** No id of a node begins with this. */
export const OPERATOR_PREFIX = '.operator/';

/** The operator's key for the node with this key. */
export function operatorKeyOf(key: string): string {
  return key.replace('/', `/${OPERATOR_PREFIX}`);
}

/**
 * A service with a dot in its name, such as `prod.stock`, belongs to the namespace with that name.
 * Returns that namespace for one of its keys, or for a prefix that only its keys have.
 */
export function namespaceOfService(key: string): string | undefined {
  const service = key.slice(0, Math.max(0, key.indexOf('/')));
  return service.indexOf('.') > 0 ? service : undefined;
}
