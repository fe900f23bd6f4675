// A plugin for TypeDoc that draws the blocks marked `mermaid`. The site has its own copy of Mermaid,
// and so needs no network. That copy is a classic script, which also loads from a `file:` URL.
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { PageEvent, Renderer } from 'typedoc';

const MERMAID = new URL(import.meta.resolve('@mermaid-js/tiny'));
const ASSET = 'assets/mermaid.js';
const BLOCK = /<pre><code class="mermaid">([\s\S]*?)<\/code>.*?<\/pre>/g;

/** Runs in the browser. TypeDoc hides the page at first, and hidden text cannot be measured. */
function draw() {
  document.body.style.removeProperty('display');
  globalThis.mermaid.initialize({ startOnLoad: false, theme: 'neutral' });
  globalThis.mermaid.run();
}

export function load(app) {
  app.renderer.on(PageEvent.END, (page) => {
    const contents = page.contents.replace(BLOCK, '<pre class="mermaid">$1</pre>');
    if (contents === page.contents) return;
    const url = app.renderer.router.baseRelativeUrl(page.model, ASSET);
    const scripts = `<script src="${url}"></script><script>(${draw})()</script>`;
    page.contents = contents.replace('</body>', `${scripts}</body>`);
  });
  app.renderer.on(Renderer.EVENT_END, ({ outputDirectory }) => {
    copyFileSync(MERMAID, join(outputDirectory, ASSET));
  });
}
