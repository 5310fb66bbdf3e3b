import type { CollectionBody } from '@themisdb/protocol';
import { isTable } from '../lib/tables.ts';
import { useWords } from './language.ts';

const words = {
  en: { tables: 'Tables', collections: 'Collections', both: 'Tables and collections' },
  de: { tables: 'Tabellen', collections: 'Collections', both: 'Tabellen und Collections' },
};

/** The title for a list of these tables and collections. */
export function useListTitle(collections: readonly CollectionBody[]): string {
  const text = useWords(words);
  if (collections.every(isTable)) return text.tables;
  return collections.some(isTable) ? text.both : text.collections;
}
