/** The page and its parameters are in the URL's fragment: `#/ring?key=a`. Every view has a link. */
import { SharedValue } from './shared-value.ts';

export interface Route {
  readonly page: string;
  readonly query: URLSearchParams;
}

type Parameters = Readonly<Record<string, string | null>>;

function read(): Route {
  const [, page = '', search] = /^#?\/?([^?]*)(.*)$/s.exec(location.hash)!;
  return { page, query: new URLSearchParams(search) };
}

export const route = new SharedValue(read());
addEventListener('hashchange', () => route.set(read()));

/** Null leaves a parameter out. */
export function linkTo(page: string, parameters: Parameters = {}): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== null);
  const search = `${new URLSearchParams(given as [string, string][])}`.replaceAll('%2C', ',');
  return `#/${page}${search === '' ? '' : `?${search}`}`;
}

/** The link to this page with some parameters changed. */
export function linkWith(changes: Parameters): string {
  const { page, query } = route.get();
  return linkTo(page, { ...Object.fromEntries(query), ...changes });
}

/** Changes parameters without a new entry in the browser's history. */
export function replaceQuery(changes: Parameters): void {
  history.replaceState(null, '', linkWith(changes));
  route.set(read());
}
