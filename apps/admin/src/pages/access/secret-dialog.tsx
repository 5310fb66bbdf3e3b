import Dialog from '@mui/material/Dialog';
import type { ReactElement } from 'react';
import { Copyable } from '../../components/copyable.tsx';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

interface SecretDialogProps {
  readonly title: string;
  readonly secret: string;
  readonly note?: string | undefined;
  readonly onClose: () => void;
}

/** Shows a secret that cannot be shown again, so clicking outside does not close the dialog. */
export function SecretDialog({ title, secret, note, onClose }: SecretDialogProps): ReactElement {
  const text = useWords(words);
  return (
    <Dialog
      open
      aria-labelledby="secret"
      onClose={(_, reason) => reason === 'escapeKeyDown' && onClose()}
    >
      <div className="ask form">
        <h2 id="secret" className="wrapped">
          {title}
        </h2>
        <p className="dim">{text.once}</p>
        <Copyable text={secret} />
        {note && <p className="dim">{note}</p>}
        <div className="row ask-acts">
          <button className="btn main-act" onClick={onClose}>
            {text.done}
          </button>
        </div>
      </div>
    </Dialog>
  );
}
