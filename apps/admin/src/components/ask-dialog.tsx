import Dialog from '@mui/material/Dialog';
import { useId, useState, type FormEvent, type ReactElement } from 'react';
import { useWords } from '../i18n/language.ts';

interface AskDialogProps {
  readonly isOpen: boolean;
  readonly title: string;
  /** The label of the field. */
  readonly label: string;
  /** The text of the button. */
  readonly action: string;
  readonly first?: string;
  /** Validates the input and returns an error message, if any. */
  readonly check?: (response: string) => string | undefined;
  readonly onClose: () => void;
  readonly onResponse: (response: string) => void;
}

/** Asks for one line of text. */
export function AskDialog(props: AskDialogProps): ReactElement {
  const id = useId();
  return (
    <Dialog open={props.isOpen} onClose={props.onClose} aria-labelledby={id}>
      {props.isOpen && <Question {...props} titleId={id} />}
    </Dialog>
  );
}

function Question({
  titleId,
  title,
  label,
  action,
  first = '',
  check = () => undefined,
  onClose,
  onResponse,
}: AskDialogProps & { readonly titleId: string }): ReactElement {
  const cancel = useWords({ en: 'Cancel', de: 'Abbrechen' });
  const [response, setResponse] = useState(first);
  const [fault, setFault] = useState<string>();
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    const wrong = check(response.trim());
    setFault(wrong);
    if (wrong !== undefined || response.trim() === '') return;
    onClose();
    onResponse(response.trim());
  };
  return (
    <form className="ask" onSubmit={submit}>
      <h2 id={titleId}>{title}</h2>
      <label className="l" htmlFor={`${titleId}-field`}>
        {label}
      </label>
      <input
        id={`${titleId}-field`}
        className="field"
        autoFocus
        autoComplete="off"
        value={response}
        aria-invalid={fault !== undefined}
        aria-describedby={`${titleId}-fault`}
        onChange={(event) => setResponse(event.target.value)}
        onFocus={(event) => event.target.select()}
      />
      <p id={`${titleId}-fault`} className="cap bad">
        {fault}
      </p>
      <div className="row ask-acts">
        <button type="button" className="btn quiet" onClick={onClose}>
          {cancel}
        </button>
        <button type="submit" className="btn main-act">
          {action}
        </button>
      </div>
    </form>
  );
}
