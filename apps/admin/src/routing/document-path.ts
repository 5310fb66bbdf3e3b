import { looksLikeUrn, parseUrn } from '@themisdb/protocol';
import { isThemisError } from '@themisdb/client';
import { pathTo } from './address.ts';

/** Returns the URL of the page for a document's URN, or undefined if the text is not a URN. */
export function documentPagePath(text: string): string | undefined {
  const wanted = text.trim();
  if (!looksLikeUrn(wanted)) return undefined;
  try {
    const { namespace, collection } = parseUrn(wanted);
    return pathTo(['browse', namespace, collection], { urn: wanted });
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}
