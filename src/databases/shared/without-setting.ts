// Keeps a setting of the application's pool from applying to one of this library's queries.

/**
 * For settings that no option of a query overrides. The driver must read the setting before `call`
 * returns, so the application's own queries never see that it was missing.
 */
export function withoutSetting<T>(settings: unknown, name: string, call: () => T): T {
  const holder: object = Object(settings);
  const value: unknown = Reflect.get(holder, name);
  if (!value) return call();
  Reflect.set(holder, name, undefined);
  try {
    return call();
  } finally {
    Reflect.set(holder, name, value);
  }
}
