// Names the class of an object. The encoders compare names and not classes, since each realm has
// classes of its own. A test runner is such a realm.
import { isDate } from 'node:util/types';

/** A date from fake timers counts as a `Date`, also after the real timers are back. */
export function classNameOf(value: object): unknown {
  const prototype: object | null = Object.getPrototypeOf(value);
  const name = prototype?.constructor?.name;
  if (name === 'Array' || name === 'Date' || !isDate(value)) return name;
  // Fake timers replace `Date` by a subclass. Sinon's instances have the real class as their own
  // `constructor`, and Vitest's `setSystemTime` has the class from the package mockdate.
  const isFake =
    prototype === Date.prototype || value.constructor?.name === 'Date' || name === 'MockDate';
  return isFake ? 'Date' : name;
}
