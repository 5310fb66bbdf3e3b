import type { IconName } from '../theme/icons.ts';

/** One line of the palette. */
export interface PaletteEntry {
  readonly group: 'do' | 'go' | 'find';
  readonly icon: IconName;
  readonly title: string;
  readonly hint?: string | undefined;
  /** Hidden keywords that also match this entry. */
  readonly also?: string | undefined;
  readonly run: () => void;
}

/**
 * Returns the entries that contain every word of `text`. The entries stay in their groups: actions (`do`),
 * then pages (`go`), then data (`find`). Within a group, titles that start with the text come first.
 */
export function search(
  entries: readonly PaletteEntry[],
  text: string,
  max = 12,
): readonly PaletteEntry[] {
  const wanted = text.trim().toLowerCase();
  const words = wanted.split(/\s+/);
  const groups = ['do', 'go', 'find'];
  const rank = ({ title }: PaletteEntry): number =>
    title.toLowerCase().startsWith(wanted) ? 0 : 1;
  return entries
    .filter(({ title, hint = '', also = '' }) => {
      const all = `${title} ${hint} ${also}`.toLowerCase();
      return words.every((word) => all.includes(word));
    })
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, max)
    .sort((a, b) => groups.indexOf(a.group) - groups.indexOf(b.group));
}
