import Dialog from '@mui/material/Dialog';
import { useMutation } from '@tanstack/react-query';
import { useId, useState, type FormEvent, type ReactElement, type ReactNode } from 'react';
import { useWords } from '../i18n/language.ts';
import { FailureBar } from './states.tsx';
import { askBeforeLoss, useUnsaved } from '../routing/unsaved.ts';

interface FormDialogProps {
  readonly title: string;
  /** The text of the button. Default: the title. */
  readonly action?: string;
  readonly isReady?: boolean;
  readonly isDangerous?: boolean;
  readonly onClose: () => void;
  /** If this rejects, the dialog shows the error and keeps the user's input. */
  readonly onSubmit: () => Promise<void>;
  readonly children: ReactNode;
}

export function FormDialog(props: FormDialogProps): ReactElement {
  const {
    title,
    action = title,
    isReady = true,
    isDangerous = false,
    onClose,
    onSubmit,
    children,
  } = props;
  const id = useId();
  const cancel = useWords({ en: 'Cancel', de: 'Abbrechen' });
  const { mutate, error, isPending, isSuccess } = useMutation({ mutationFn: onSubmit });
  const [isTyped, setTyped] = useState(false);
  useUnsaved(isTyped && !isPending && !isSuccess);
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (isReady && !isPending) mutate();
  };
  return (
    <Dialog open onClose={() => askBeforeLoss(isTyped, onClose)} aria-labelledby={id}>
      <form className="ask form" onSubmit={submit} onInput={() => setTyped(true)}>
        <h2 id={id} className="wrapped">
          {title}
        </h2>
        {error !== null && <FailureBar error={error} />}
        {children}
        <div className="row wrap ask-acts">
          <button type="button" className="btn quiet" onClick={onClose}>
            {cancel}
          </button>
          <button
            className={`btn ${isDangerous ? 'danger' : 'main-act'}`}
            disabled={!isReady}
            aria-busy={isPending}
          >
            {action}
            {isPending && ' …'}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
