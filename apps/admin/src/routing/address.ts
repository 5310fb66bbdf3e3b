import { useMemo, type AnchorHTMLAttributes } from 'react';
import { navigate, usePathname, useSearch } from 'wouter/use-browser-location';
import { askBeforeLoss, hasUnsaved } from './unsaved.ts';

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

interface GoOptions {
  readonly replace?: boolean;
  /** Whether the input on the page has just been saved, or stays where it is. */
  readonly isSafe?: boolean;
}

export function go(to: string, { replace = false, isSafe = false }: GoOptions = {}): void {
  if (to === here() && hasUnsaved()) return;
  askBeforeLoss(!isSafe && hasUnsaved(), () => navigate(to, { replace }));
}

const here = (): string => location.pathname + location.search;

/** Guards unsaved input against the browser's own buttons. Returns the function that ends this. */
export function guardHistory(): () => void {
  const stop = new AbortController();
  const options = { signal: stop.signal, capture: true };
  let shown = here();
  for (const name of ['pushState', 'replaceState'])
    addEventListener(name, () => (shown = here()), options);
  addEventListener(
    'popstate',
    (event) => {
      const [from, to] = [shown, (shown = here())];
      if (from === to || !hasUnsaved()) return;
      event.stopImmediatePropagation();
      navigate(from);
      go(to, { replace: true });
    },
    options,
  );
  addEventListener('beforeunload', (event) => hasUnsaved() && event.preventDefault(), options);
  return () => stop.abort();
}
