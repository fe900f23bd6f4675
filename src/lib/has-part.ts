// The search for a part of a name, which the inspector and its page do alike.

export function hasPart(name: string, part: string): boolean {
  return name.toLowerCase().includes(part.trim().toLowerCase());
}
