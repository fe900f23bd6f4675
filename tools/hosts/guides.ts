// Reads settings from the guides, so that the hosts run exactly what a reader would copy.
import { readFileSync } from 'node:fs';

export function readGuide(name: string): string {
  return readFileSync(new URL(`../../docs/guide/${name}.md`, import.meta.url), 'utf8');
}

/** The first block of code in a guide that contains `text`. */
export function blockWith(guide: string, text: string): string {
  const blocks = [...readGuide(guide).matchAll(/```\w+\n([\s\S]*?)```/g)];
  const found = blocks.find(([, code]) => code?.includes(text))?.[1];
  if (found === undefined) throw new Error(`no block of code in ${guide}.md contains ${text}`);
  return found;
}
