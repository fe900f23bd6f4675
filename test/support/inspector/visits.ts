// What the tests of the inspector's page do in a browser.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Browser } from '../browser/browser.ts';
import { Visitor } from '../browser/visitor.ts';
import { secret } from './editing.ts';

export const DESK = { width: 1200, height: 760 };
export const PHONE = { width: 390, height: 800 };
export const MARKUP = '<img src=x onerror=alert(1)>';

export async function signIn(
  browser: Browser,
  url: string,
  name: string,
  place = {},
  size = DESK,
): Promise<Visitor> {
  const fragment = new URLSearchParams({ tab: 'Keys', ...place });
  const visitor = new Visitor(await browser.open(`${url}/inspector/#${fragment}`, size));
  // Until the styles have loaded, the form shows behind "Connecting…", and has no listener yet.
  await visitor.sees(/^(?!Connecting).*Token Sign in/);
  await visitor.fill('Token', secret(name));
  await visitor.enter();
  return visitor;
}

/** Checks that the page fits its window. With SCREENSHOTS=FOLDER, it also saves a picture. */
export async function look({ tab }: Visitor, name: string): Promise<void> {
  const fits = `[document.documentElement, ...document.querySelectorAll('dialog')]
    .every((box) => box.scrollWidth <= box.clientWidth)`;
  const folder = process.env['SCREENSHOTS'];
  const file = `${name}-${await tab.read('screen.width < 600 ? "phone" : "desk"')}.png`;
  if (folder) writeFileSync(join(folder, file), await tab.screenshot());
  expect(await tab.read(fits), name).toBe(true);
  expect(await tab.read('document.images.length'), name).toBe(0);
}

export async function confirm(visitor: Visitor, reason: string): Promise<void> {
  await visitor.isAt('Reason');
  await visitor.fill('Reason', reason);
  await visitor.enter();
}
