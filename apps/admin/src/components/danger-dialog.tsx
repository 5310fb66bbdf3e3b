import Dialog from '@mui/material/Dialog';
import { useId, useState, type FormEvent, type ReactElement } from 'react';
import { FailureBar } from './states.tsx';

interface DangerDialogProps {
  /** The title of the dialog, which is also the label of its button. */
  readonly title: string;
  /** Describes what the action destroys. */
  readonly loss: string;
  /** The name that the user must type to confirm. */
  readonly name: string;
  readonly instruction: string;
  readonly keep: string;
  readonly onClose: () => void;
  readonly onConfirm: () => Promise<void>;
}

/** Confirms an irreversible action by making the user type a name. */
export function DangerDialog(props: DangerDialogProps): ReactElement {
  const { title, loss, name, instruction, keep, onClose, onConfirm } = props;
  const id = useId();
  const [typed, setTyped] = useState('');
  const [error, setError] = useState<unknown>();
  const confirm = (event: FormEvent): void => {
    event.preventDefault();
    if (typed === name) onConfirm().catch(setError);
  };
  return (
    <Dialog open onClose={onClose} aria-labelledby={id}>
      <form className="ask" onSubmit={confirm}>
        <h2 id={id}>
          <bdi>{title}</bdi>?
        </h2>
        <p className="dim">{loss}</p>
        {error !== undefined && <FailureBar error={error} />}
        <label className="l">
          {instruction}
          <input
            className="field mono"
            autoFocus
            autoComplete="off"
            value={typed}
            onChange={(event) => setTyped(event.target.value)}
          />
        </label>
        <div className="row ask-acts">
          <button type="button" className="btn" onClick={onClose}>
            {keep}
          </button>
          <button className="btn danger" disabled={typed !== name}>
            <bdi>{title}</bdi>
          </button>
        </div>
      </form>
    </Dialog>
  );
}
