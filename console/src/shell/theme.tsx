import type { JSX } from 'preact';

const STORAGE_KEY = 'evenkeel-theme';

/** Applies the theme that the user has last chosen in this browser. */
export function restoreTheme(): void {
  const theme = withStorage((storage) => storage.getItem(STORAGE_KEY));
  if (theme) document.documentElement.dataset['theme'] = theme;
}

/** Switches between light and dark. Until the first click, the system chooses. */
export function ThemeButton(): JSX.Element {
  const toggle = (): void => {
    const { dataset } = document.documentElement;
    const usual = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
    const theme = (dataset['theme'] ?? usual) === 'dark' ? 'light' : 'dark';
    dataset['theme'] = theme;
    withStorage((storage) => storage.setItem(STORAGE_KEY, theme));
  };
  return (
    <button type="button" aria-label="Switch the theme between light and dark" onClick={toggle}>
      Theme
    </button>
  );
}

/** A browser that blocks the data of sites throws here. The theme then lasts as long as the page. */
function withStorage<T>(use: (storage: Storage) => T): T | null {
  try {
    return use(localStorage);
  } catch {
    return null;
  }
}
