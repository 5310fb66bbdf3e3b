import { useRef, useState } from 'react';
import { showToast } from '../../components/toast.tsx';
import { useUnsaved } from '../../routing/unsaved.ts';
import { useBrowseWords } from './texts.ts';
import { dataChanged } from './use-page.ts';

/** An edit of a row or document, from its first keystroke until it is saved or discarded. */
export interface Edit<Stored, Draft> {
  /** The version on which the edit began, which no refetch replaces. Without an edit, the newest one. */
  readonly base: Stored | null | undefined;
  readonly draft: Draft | undefined;
  /** The version that a save has found instead of `base`. */
  readonly theirs: Stored | undefined;
  readonly refused: unknown;
  readonly setRefused: (error: unknown) => void;
  /** Undefined means that the form shows `base` again. */
  readonly change: (draft: Draft | undefined) => void;
  /** Ends the edit, and shows the newest version. */
  readonly discard: () => void;
  /** `write` returns the other version after a conflict. Never rejects. */
  readonly save: (write: () => Promise<Stored | undefined>) => Promise<void>;
}

interface Begun<Stored, Draft> {
  readonly base: Stored;
  readonly draft: Draft;
}

/** Carries the input that has arrived during a save over to the version that the save has stored. */
export type Rebase<Stored, Draft> = (
  saved: Begun<Stored, Draft>,
  typed: Draft | undefined,
  stored: Stored,
) => Begun<Stored, Draft> | undefined;

export function useEdit<Stored, Draft>(
  namespace: string,
  {
    data,
    refetch,
  }: {
    readonly data: Stored | null | undefined;
    readonly refetch: () => Promise<{ readonly data: Stored | null | undefined }>;
  },
  rebase: Rebase<Stored, Draft>,
): Edit<Stored, Draft> {
  const { saved } = useBrowseWords();
  const [edit, setEdit] = useState<Begun<Stored, Draft>>();
  const [theirs, setTheirs] = useState<Stored>();
  const [refused, setRefused] = useState<unknown>();
  const isSaving = useRef(false);
  const isDiscarded = useRef(false);
  useUnsaved(edit !== undefined);
  const base = edit?.base ?? data;
  const discard = (): void => {
    isDiscarded.current = true;
    setEdit(undefined);
    setTheirs(undefined);
    setRefused(undefined);
    void refetch();
    if (theirs !== undefined) void dataChanged(namespace);
  };
  return {
    base,
    draft: edit?.draft,
    theirs,
    refused,
    setRefused,
    discard,
    change(draft) {
      if (draft !== undefined) setEdit({ base: base!, draft });
      else if (theirs === undefined) setEdit(undefined);
      else discard();
    },
    async save(write) {
      if (isSaving.current) return;
      isSaving.current = true;
      isDiscarded.current = false;
      setRefused(undefined);
      try {
        const other = await write();
        setTheirs(other);
        if (other !== undefined) return;
        // Types, generated columns and triggers can have changed the values.
        const { data: stored } = await refetch();
        setEdit((newest) => {
          if (newest === edit) return undefined;
          return stored && !isDiscarded.current ? rebase(edit!, newest?.draft, stored) : newest;
        });
        showToast(saved);
        void dataChanged(namespace);
      } catch (error) {
        setRefused(error);
      } finally {
        isSaving.current = false;
      }
    },
  };
}
