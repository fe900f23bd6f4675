// Writes the path to a part of a value, as JavaScript would.

/** Returns `.name`, `["other text"]` or `[3]`. */
export function pathStep(key: string | number): string {
  const isName = typeof key === 'string' && /^[A-Za-z_$][\w$]*$/.test(key);
  return isName ? `.${key}` : `[${JSON.stringify(key)}]`;
}
