// A plugin for TypeDoc that turns the Markdown pages into a manual. The pages need no front matter:
// each is named by its heading, and docs/README.md gives the navigation its sections and its order.
import { readFileSync } from 'node:fs';
import { posix, relative, sep } from 'node:path';
import {
  Application,
  Comment,
  Converter,
  DefaultTheme,
  DocumentReflection,
  IndexEvent,
  KindRouter,
  PageEvent,
} from 'typedoc';

const INDEX = 'docs/README.md';
const API = 'tools/site/api.md';
/** Other pages keep their paths within docs, so a link in an error message is easy to find. */
const RENAMED = { 'README.md': 'overview', [API]: 'reference/api' };
const SOURCE_FILE = /\.(ts|yaml)$|\/(Dockerfile|LICENSE)$/;
/** These list changes, figures or directories. */
const MINOR_PAGE = /changelog|upgrading|^(bench|src)\/README/i;

const textOf = (page) => Comment.combineDisplayParts(page.content);
const pathOf = (page) =>
  relative('.', page.project.files.getReflectionPath(page)).replaceAll(sep, '/');

export function load(app) {
  app.on(Application.EVENT_BOOTSTRAP_END, () => {
    app.options.setValue('router', 'manual');
    app.options.setValue('theme', 'manual');
    app.options.setValue('markdownItLoader', ({ core }) => core.ruler.push('plain', plainHeadings));
  });
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const page of project.documents) {
      page.name = /^# (.+)/.exec(textOf(page))[1];
      page.relevanceBoost = MINOR_PAGE.test(pathOf(page)) ? 1 : 10;
    }
    addSourcePages(project);
  });
  app.renderer.defineRouter('manual', ManualRouter);
  app.renderer.defineTheme('manual', ManualTheme);
  app.renderer.on(IndexEvent.PREPARE_INDEX, indexHeadings);
  // TypeDoc links to the front page as a directory, which needs a server.
  app.renderer.on(PageEvent.END, (page) => {
    page.contents = page.contents.replace(/(?<=href="(\.\.?\/)+)(?=[#"])/g, 'index.html');
  });
}

/** TypeDoc would leave a heading's code out of its anchor, unlike GitHub. */
function plainHeadings({ tokens }) {
  const headings = tokens.filter((_, at) => tokens[at - 1]?.type === 'heading_open');
  for (const token of headings.flatMap(({ children }) => children)) {
    if (token.type === 'code_inline') token.type = 'text';
  }
}

/** Gives each linked example a page. A browser would download a bare `.ts` file as a video. */
function addSourcePages(project) {
  for (const path of project.files.getMediaPaths().filter((each) => SOURCE_FILE.test(each))) {
    const name = relative('.', path).replaceAll(sep, '/');
    const language = SOURCE_FILE.exec(path)[1] ?? 'text';
    const text = `# ${name}\n\n~~~~${language}\n${readFileSync(path, 'utf8')}~~~~`;
    const page = new DocumentReflection(name, project, [{ kind: 'text', text }], {});
    project.addChild(page);
    project.registerReflection(page, undefined, path);
  }
}

/** A page with the word in a heading ranks above the pages that only mention it. */
function indexHeadings({ searchFields, searchFieldWeights, searchResults }) {
  searchFieldWeights.headings = 10;
  for (const [at, result] of searchResults.entries()) {
    if (!result.isDocument()) continue;
    searchFields[at].headings = (textOf(result).match(/(?<=^##+ ).+/gm) ?? []).join('\n');
  }
}

class ManualRouter extends KindRouter {
  getIdealBaseName(reflection) {
    if (!reflection.isDocument()) return super.getIdealBaseName(reflection);
    const path = pathOf(reflection);
    return RENAMED[path] ?? path.replace(/^docs\/|\.md$/g, '');
  }
}

class ManualTheme extends DefaultTheme {
  buildNavigation(project) {
    const pages = new Map(project.documents.map((page) => [pathOf(page), page]));
    const entryOf = (path) => ({
      text: pages.get(path).name,
      path: this.router.getFullUrl(pages.get(path)),
    });
    const listed = new Set();
    const isNew = (path) => !listed.has(path) && listed.add(path);
    const sections = sectionsOfIndex()
      .map(({ paths, text }) => ({ text, children: paths.filter(isNew).map(entryOf) }))
      .filter(({ children }) => children.length > 0);
    const modules = super.buildNavigation(project).filter(({ children }) => children);
    return [
      { ...entryOf('README.md'), text: 'Overview' },
      entryOf('examples/README.md'),
      { text: 'Playground', path: 'media/playground.html' },
      ...sections,
      { ...entryOf(API), children: modules },
    ];
  }
}

function sectionsOfIndex() {
  const [, ...sections] = readFileSync(INDEX, 'utf8').split(/^## /m);
  return sections.map((section) => ({
    text: section.slice(0, section.indexOf('\n')),
    paths: (section.match(/(?<=\]\()[^)]+\.md(?=\))/g) ?? []).map((to) => posix.join('docs', to)),
  }));
}
