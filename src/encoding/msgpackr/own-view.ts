// Gives a typed array, a Buffer or a DataView a class that msgpackr recognises.

/** msgpackr recognises a typed array as an instance of this class. */
const TypedArray = /* @__PURE__ */ Object.getPrototypeOf(Uint8Array);

/** The same bytes in the class with this name from this realm, since msgpackr knows no other. */
export function ownView({ buffer, byteLength, byteOffset }: ArrayBufferView, name: string): object {
  if (name === 'Buffer') return Buffer.from(buffer, byteOffset, byteLength);
  const View = Reflect.get(globalThis, name) as typeof Int8Array;
  const length = byteLength / (View.BYTES_PER_ELEMENT ?? 1);
  const view = new View(buffer as ArrayBuffer, byteOffset, length);
  if (name === 'DataView' || view instanceof TypedArray) return view;
  // Jest takes Uint8Array from the realm of Node.js, and the other typed arrays from the test's.
  const prototype = Object.create(TypedArray.prototype, { constructor: { value: View } });
  return Object.setPrototypeOf(view, prototype);
}
