// Reads what a page of documentation says about the repository: headings, links, paths in backticks
// and scripts. In code blocks, only scripts count.
import type { Page } from './tree.ts';

export interface Mention {
  readonly kind: 'title' | 'heading' | 'link' | 'path' | 'script';
  readonly text: string;
  readonly line: number;
}

const TITLE = /^#\s+(.+)$/g;
const HEADING = /^#{2,6}\s+(.+)$/g;
const FENCE = /^\s*(```+|~~~+)/;
const LINK = /\]\(\s*<?([^)\s>]+)>?(?:\s+"[^"]*")?\s*\)/g;
const DEFINITION = /^\s*\[[^\]]+\]:\s*(\S+)/g;
const CODE = /`([^`]+)`/g;
const PATH = /^(?:src|test|docs|examples|tools|bench)\/\S*$/;
const SCRIPT = /\bnpm run (?:-s |--silent )?([\w:-]+)/g;

export function listMentions(page: Page): readonly Mention[] {
  const mentions: Mention[] = [];
  let fence: string | undefined;
  for (const [index, text] of page.lines.entries()) {
    const line = index + 1;
    mentions.push(...read('script', text, SCRIPT, line));
    const mark = FENCE.exec(text)?.[1];
    if (mark !== undefined && (fence === undefined || mark.startsWith(fence))) {
      fence = fence === undefined ? mark : undefined;
    } else if (fence === undefined) {
      mentions.push(...readProse(text, line));
    }
  }
  return mentions;
}

/** Returns the anchors that GitHub gives the headings of a page. A repeated one gets a number. */
export function listAnchors(page: Page): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const { kind, text } of listMentions(page)) {
    if (kind !== 'title' && kind !== 'heading') continue;
    const words = text.replace(LINK, '').trim().toLowerCase();
    const plain = words.replace(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-');
    let anchor = plain;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${plain}-${count}`;
    anchors.add(anchor);
  }
  return anchors;
}

function readProse(text: string, line: number): readonly Mention[] {
  const prose = text.replace(CODE, '``');
  return [
    ...read('title', text, TITLE, line),
    ...read('heading', text, HEADING, line),
    ...read('link', prose, LINK, line),
    ...read('link', prose, DEFINITION, line),
    ...read('path', text, CODE, line).filter((mention) => PATH.test(mention.text)),
  ];
}

function read(
  kind: Mention['kind'],
  text: string,
  pattern: RegExp,
  line: number,
): readonly Mention[] {
  return [...text.matchAll(pattern)].map((match) => ({ kind, text: match[1] ?? '', line }));
}
