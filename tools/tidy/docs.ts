// Checks the documentation against the repository: every link, anchor, path and script that it
// names must exist, and a page must have one title.
import { posix } from 'node:path';
import type { Finding } from './finding.ts';
import { listAnchors, listMentions, type Mention } from './markdown.ts';
import type { Page, Tree } from './tree.ts';

/** The anchors of each page, by its path. */
type Anchors = ReadonlyMap<string, ReadonlySet<string>>;

export function checkDocs(tree: Tree): readonly Finding[] {
  const anchors = new Map(tree.pages.map((page) => [page.path, listAnchors(page)]));
  return tree.pages.flatMap((page) => {
    const mentions = listMentions(page);
    return [
      ...checkTitles(page, mentions),
      ...mentions.flatMap((mention) => {
        const message = judgeMention(page, mention, tree, anchors);
        return message === undefined ? [] : [found(page, mention.line, message)];
      }),
    ];
  });
}

function checkTitles(page: Page, mentions: readonly Mention[]): readonly Finding[] {
  const titles = mentions.filter(({ kind }) => kind === 'title');
  if (titles.length === 1) return [];
  return [found(page, titles[1]?.line ?? 1, `${titles.length} titles (# …) instead of one`)];
}

function judgeMention(
  page: Page,
  { kind, text }: Mention,
  tree: Tree,
  anchors: Anchors,
): string | undefined {
  switch (kind) {
    case 'title':
    case 'heading':
      return undefined;
    case 'script':
      return tree.scripts.has(text) ? undefined : `package.json has no script '${text}'`;
    case 'path':
      return tree.paths.has(fixedPart(text)) ? undefined : `there is no ${text}`;
    case 'link':
      return judgeLink(page.path, text, tree, anchors);
    default:
      return kind satisfies never;
  }
}

/**
 * The path without a line number, a final slash, and everything from the first placeholder
 * (`src/*.ts`) on.
 */
function fixedPart(path: string): string {
  const written = path.replace(/[:#]L?\d+(-L?\d+)?$/, '');
  const placeholder = written.search(/[*<{…]|\.\.\./);
  const fixed = placeholder === -1 ? written : posix.dirname(`${written.slice(0, placeholder)}_`);
  return fixed.replace(/\/$/, '');
}

function judgeLink(from: string, link: string, tree: Tree, anchors: Anchors): string | undefined {
  if (/^[a-z][a-z\d+.-]*:/i.test(link)) return undefined;
  const [path = '', anchor = ''] = link
    .replace(/\?[^#]*/, '')
    .split('#')
    .map(decodeURIComponent);
  const folder = path.startsWith('/') ? '.' : posix.dirname(from);
  const target = path === '' ? from : posix.join(folder, path).replace(/\/$/, '');
  if (target !== '.' && !tree.paths.has(target)) return `the link to ${link} leads nowhere`;
  // Only pages have headings. An anchor in another file is a line, such as `#L12`.
  if (anchor === '' || anchors.get(target)?.has(anchor) !== false) return undefined;
  return `${target} has no heading with the anchor #${anchor}`;
}

function found(page: Page, line: number, message: string): Finding {
  return { path: page.path, line, rule: 'docs', message };
}
