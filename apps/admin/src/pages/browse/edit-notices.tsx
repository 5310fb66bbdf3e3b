import type { ReactElement } from 'react';
import { Conflict } from './conflict.tsx';
import type { Content } from './merge.ts';
import { Notices } from './notices.tsx';
import type { Edit } from './use-edit.ts';

interface EditNoticesProps<Stored> {
  readonly edit: Pick<Edit<Stored, never>, 'refused' | 'theirs' | 'discard'>;
  readonly base: Content;
  readonly mine: Content | undefined;
  readonly versionOf: (stored: Stored) => { readonly theirs: Content; readonly rev: string };
  readonly onSave: (content: Content, replaced: Stored) => Promise<void>;
}

/** Tells why an edit of a row or document was not saved: an error, or a conflict with another version. */
export function EditNotices<Stored>({
  edit,
  base,
  mine,
  versionOf,
  onSave,
}: EditNoticesProps<Stored>): ReactElement {
  const { refused, theirs, discard } = edit;
  return (
    <Notices refused={refused} theirs={theirs}>
      {theirs !== undefined && (
        <Conflict
          base={base}
          mine={mine}
          {...versionOf(theirs)}
          onSave={(content) => void onSave(content, theirs)}
          onTake={discard}
        />
      )}
    </Notices>
  );
}
