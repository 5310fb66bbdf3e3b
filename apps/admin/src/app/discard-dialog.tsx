import Dialog from '@mui/material/Dialog';
import { useEffect, useId, type ReactElement } from 'react';
import { useWords } from '../i18n/language.ts';
import { useStore } from '../lib/store.ts';
import { guardHistory } from '../routing/address.ts';
import { pendingLoss } from '../routing/unsaved.ts';

const words = {
  en: { title: 'Discard your unsaved changes?', keep: 'Keep editing', discard: 'Discard changes' },
  de: {
    title: 'Ungespeicherte Änderungen verwerfen?',
    keep: 'Weiter bearbeiten',
    discard: 'Änderungen verwerfen',
  },
};

export function DiscardDialog(): ReactElement | null {
  const text = useWords(words);
  const id = useId();
  const loss = useStore(pendingLoss);
  useEffect(guardHistory, []);
  if (loss === undefined) return null;
  const close = (): void => pendingLoss.set(undefined);
  return (
    <Dialog open onClose={close} aria-labelledby={id}>
      <div className="ask">
        <h2 id={id}>{text.title}</h2>
        <div className="row wrap ask-acts">
          <button className="btn" autoFocus onClick={close}>
            {text.keep}
          </button>
          <button
            className="btn danger"
            onClick={() => {
              close();
              loss.proceed();
            }}
          >
            {text.discard}
          </button>
        </div>
      </div>
    </Dialog>
  );
}
