import { parsedAs, parseDocument } from './edit.ts';
import type { Content } from './merge.ts';

/** What the user has typed: texts for some attributes of a document, or the whole document as JSON. */
export type DocumentDraft = FieldsDraft | { readonly json: string };

export interface FieldsDraft {
  readonly content: Content;
  readonly typed: ReadonlyMap<string, string>;
}

/** Returns the document that a draft stands for, or undefined while it is not valid. */
export function contentOfDraft(draft: DocumentDraft): Content | undefined {
  if ('json' in draft) {
    const parsed = parseDocument(draft.json);
    return 'value' in parsed ? (parsed.value as Content) : undefined;
  }
  const values: [string, unknown][] = [];
  for (const [name, typed] of draft.typed) {
    const parsed = parsedAs(typed, draft.content[name]);
    if ('fault' in parsed) return undefined;
    values.push([name, parsed.value]);
  }
  return { ...draft.content, ...Object.fromEntries(values) };
}
