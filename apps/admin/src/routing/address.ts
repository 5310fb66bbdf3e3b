import { useMemo, type AnchorHTMLAttributes } from 'react';
import { navigate, usePathname, useSearch } from 'wouter/use-browser-location';

const base = '/ui';

/** The current location: path segments and query parameters. */
export interface Address {
  /** Decoded parts of the path after `/ui`; the first names the page. */
  readonly parts: readonly string[];
  readonly query: URLSearchParams;
}

export type AnchorProps = AnchorHTMLAttributes<HTMLAnchorElement>;

/** Builds a URL. `parts` may hold any text, because they include collection names and keys. */
export function pathTo(
  parts: readonly string[],
  query: Readonly<Record<string, string | undefined>> = {},
): string {
  const path = `${base}/${parts.map(encodeURIComponent).join('/')}`;
  const given = Object.entries(query).filter((entry): entry is [string, string] => !!entry[1]);
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given).toString()}`;
}

export function partsOf(pathname: string): readonly string[] {
  return pathname.slice(base.length).split('/').filter(Boolean).map(decoded);
}

/** Decodes a path segment. A malformed segment is returned unchanged. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export function useAddress(): Address {
  const pathname = usePathname();
  const search = useSearch();
  return useMemo(
    () => ({ parts: partsOf(pathname), query: new URLSearchParams(search) }),
    [pathname, search],
  );
}

export function go(to: string, options?: { readonly replace?: boolean }): void {
  navigate(to, options);
}
