import Snackbar from '@mui/material/Snackbar';
import { useEffect, useState, type ReactElement } from 'react';
import { factsOf } from '../i18n/errors.ts';
import { makeStore, useStore } from '../lib/store.ts';

interface Toast {
  /** A new id restarts the dismissal timer. */
  readonly id: number;
  readonly text: string;
  readonly action?: { readonly label: string; readonly run: () => void } | undefined;
}

const current = makeStore<Toast | undefined>(undefined);
let lastId = 0;

/** Shows a confirmation for a few seconds. `action` typically undoes the change. */
export function showToast(text: string, action?: Toast['action']): void {
  current.set({ id: ++lastId, text, action });
}

export function showErrorToast(error: unknown): void {
  showToast(factsOf(error).message);
}

export function Toasts(): ReactElement | null {
  const toast = useStore(current);
  const [shown, setShown] = useState(toast);
  useEffect(() => {
    if (toast !== undefined) setShown(toast);
  }, [toast]);
  if (shown === undefined) return null;
  const close = (): void => current.set(undefined);
  return (
    <Snackbar
      key={shown.id}
      open={toast !== undefined}
      autoHideDuration={shown.action === undefined ? 4_000 : 10_000}
      onClose={(_, reason) => reason !== 'clickaway' && close()}
      anchorOrigin={{ vertical: 'bottom', horizontal: 'center' }}
    >
      <div className="toast" role="status">
        {shown.text}
        {shown.action !== undefined && (
          <button
            className="btn quiet sm acc"
            onClick={() => {
              shown.action!.run();
              close();
            }}
          >
            {shown.action.label}
          </button>
        )}
      </div>
    </Snackbar>
  );
}
