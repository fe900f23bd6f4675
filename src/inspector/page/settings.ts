// The visitor's settings. The tab and the member are stored in the URL, so a link restores them.

const TOKEN = 'coxswain-inspector-token';
const EDIT_TOKEN = 'coxswain-editor-token';
const THEME = 'coxswain-inspector-theme';

export class Settings {
  /** The page shows a quarter of an hour instead of two minutes. */
  isLong = false;

  constructor() {
    const theme = localStorage.getItem(THEME);
    if (theme) document.documentElement.dataset['theme'] = theme;
  }

  get chosen(): string | undefined {
    return fromHash('member');
  }

  get tab(): string | undefined {
    return fromHash('tab');
  }

  /** Selects a member, or deselects it if it was already selected. */
  readonly choose = (id: string): void => {
    const next = id === this.chosen ? '' : `#${new URLSearchParams({ member: id })}`;
    history.replaceState(undefined, '', location.pathname + location.search + next);
  };

  toggleSpan(): void {
    this.isLong = !this.isLong;
  }

  /** It is forgotten when the tab is closed. */
  get token(): string {
    return sessionStorage.getItem(TOKEN) ?? '';
  }

  set token(token: string) {
    sessionStorage.setItem(TOKEN, token);
  }

  /** The token for `/v1/`. It differs from `token` if the inspector has access rules of its own. */
  get editToken(): string {
    return sessionStorage.getItem(EDIT_TOKEN) ?? '';
  }

  set editToken(token: string) {
    sessionStorage.setItem(EDIT_TOKEN, token);
  }

  toggleTheme(): void {
    const { dataset } = document.documentElement;
    const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
    const before = dataset['theme'] ?? (isDark ? 'dark' : 'light');
    const theme = before === 'dark' ? 'light' : 'dark';
    dataset['theme'] = theme;
    localStorage.setItem(THEME, theme);
  }
}

/** The parameters in the fragment of the page's URL. */
export function fragment(): URLSearchParams {
  return new URLSearchParams(location.hash.slice(1));
}

/** Returns the fragment with these parameters changed. An empty or undefined one is removed. */
export function linkTo(changes: Readonly<Record<string, string | undefined>>): string {
  const place = fragment();
  for (const [name, value] of Object.entries(changes)) {
    if (value) place.set(name, value);
    else place.delete(name);
  }
  return `#${place}`;
}

function fromHash(name: string): string | undefined {
  return fragment().get(name) ?? undefined;
}
