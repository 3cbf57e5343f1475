/** Light or dark: the system's choice, until the user makes their own. */
import { SharedValue } from './shared-value.ts';

type Theme = 'light' | 'dark';

const STORAGE_KEY = 'apex-kv-theme';
const system = matchMedia('(prefers-color-scheme: dark)');

/** Null if the browser blocks storage. */
function storage(): Storage | null {
  try {
    return localStorage;
  } catch {
    return null;
  }
}

function wanted(): Theme {
  const chosen = storage()?.getItem(STORAGE_KEY);
  if (chosen === 'light' || chosen === 'dark') return chosen;
  return system.matches ? 'dark' : 'light';
}

export const theme = new SharedValue(wanted());

function apply(next: Theme): void {
  document.documentElement.setAttribute('data-theme', next);
  theme.set(next);
}

apply(wanted());
system.addEventListener('change', () => apply(wanted()));

export function toggleTheme(): void {
  const next = theme.get() === 'dark' ? 'light' : 'dark';
  storage()?.setItem(STORAGE_KEY, next);
  apply(next);
}

/** A colour of the current theme, for canvases. */
export function colorOf(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}
