import Snackbar from '@mui/material/Snackbar';
import { useMutation } from '@tanstack/react-query';
import type { ReactElement } from 'react';
import { factsOf } from '../i18n/errors.ts';
import { useWords } from '../i18n/language.ts';
import { makeStore, useStore } from '../lib/store.ts';

interface Toast {
  readonly id: number;
  readonly text: string;
  /** If `run` rejects, the toast stays and shows the error. */
  readonly action?: { readonly label: string; readonly run: () => Promise<unknown> } | undefined;
}

const shown = makeStore<readonly Toast[]>([]);
let lastId = 0;

/** Shows a confirmation for a few seconds. `action` typically undoes the change, so no later toast replaces it. */
export function showToast(text: string, action?: Toast['action']): void {
  shown.set((before) => [
    ...before.filter((toast) => toast.action !== undefined),
    { id: ++lastId, text, action },
  ]);
}

export function showErrorToast(error: unknown): void {
  showToast(factsOf(error).message);
}

export function Toasts(): ReactElement {
  return (
    <div className="toasts">
      {useStore(shown).map((toast) => (
        <ShownToast key={toast.id} {...toast} />
      ))}
    </div>
  );
}

function ShownToast({ id, text, action }: Toast): ReactElement {
  const { dismiss, failed } = useWords({
    en: { dismiss: 'Dismiss', failed: 'That has failed' },
    de: { dismiss: 'Ausblenden', failed: 'Das ist gescheitert' },
  });
  const close = (): void => shown.set((before) => before.filter((toast) => toast.id !== id));
  const { mutate, error, isIdle, isPending } = useMutation({
    mutationFn: () => action!.run(),
    onSuccess: close,
  });
  return (
    <Snackbar
      open
      autoHideDuration={isIdle ? (action === undefined ? 4_000 : 10_000) : null}
      onClose={(_, reason) => reason === 'timeout' && close()}
    >
      <div className="toast" role="status">
        {text}
        {error !== null && (
          <span className="wrapped bad">
            {failed}: {factsOf(error).message}
          </span>
        )}
        {action !== undefined && (
          <button
            className="btn quiet sm acc"
            aria-busy={isPending}
            onClick={() => isPending || mutate()}
          >
            {action.label}
          </button>
        )}
        {error !== null && (
          <button className="btn quiet sm acc" onClick={close}>
            {dismiss}
          </button>
        )}
      </div>
    </Snackbar>
  );
}
