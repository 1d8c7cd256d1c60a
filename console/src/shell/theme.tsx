import type { JSX } from 'preact';

/** Switches from the system's choice of light or dark to the other, for as long as the page is open. */
export function ThemeButton(): JSX.Element {
  const toggle = (): void => {
    const { dataset } = document.documentElement;
    const usual = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
    dataset['theme'] = (dataset['theme'] ?? usual) === 'dark' ? 'light' : 'dark';
  };
  return (
    <button type="button" aria-label="Switch the theme between light and dark" onClick={toggle}>
      Theme
    </button>
  );
}
