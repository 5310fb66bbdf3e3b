import { useState, type ReactElement } from 'react';
import { Icon } from '../../look/icon.tsx';
import { FormDialog } from '../../parts/form-dialog.tsx';
import { GuardedButton } from '../../parts/guarded-button.tsx';
import { TextInput } from '../../parts/inputs.tsx';
import { sayFailure } from '../../parts/toast.tsx';
import type { Job } from '../../server/moves.ts';
import { sendOrder } from '../../server/orders.ts';
import { useKeys } from '../../shell/keys.ts';
import { useWords } from '../../words/language.ts';
import { words } from './words.ts';

const mebibyte = 2 ** 20;

/** The attributes of an input for a rate in MiB a second. */
export const rateInput = { type: 'number', required: true, min: 0.001, step: 'any' };

export function bytesPerSecond(typed: string): number {
  return Math.round(Number(typed) * mebibyte);
}

function order(verb: string, title: string): Promise<boolean> {
  return sendOrder({ title, path: `/api/admin/rebalance/${verb}`, command: `rebalance ${verb}` });
}

export function PauseButton({ isPaused }: { readonly isPaused: boolean }): ReactElement {
  const verb = isPaused ? 'resume' : 'pause';
  const label = useWords(words).verbs[verb];
  const send = (): void => void order(verb, label).catch(sayFailure);
  useKeys({ ' ': send });
  return (
    <GuardedButton needs="server:manage" className="btn" onClick={send}>
      <Icon name={isPaused ? 'play' : 'pause'} isSmall />
      {label}
    </GuardedButton>
  );
}

/** A button for an order that says what follows from it first. */
export function ConfirmedOrder({
  verb,
  className,
}: {
  readonly verb: 'cancel' | 'undo';
  readonly className: string;
}): ReactElement {
  const text = useWords(words);
  const [isAsking, setAsking] = useState(false);
  const title = text.confirm[verb];
  return (
    <>
      <GuardedButton needs="server:manage" className={className} onClick={() => setAsking(true)}>
        {text.verbs[verb]} …
      </GuardedButton>
      {isAsking && (
        <FormDialog
          title={title}
          onClose={() => setAsking(false)}
          onSubmit={async () => setAsking(!(await order(verb, title)))}
        >
          <p>{text.consequence[verb]}</p>
        </FormDialog>
      )}
    </>
  );
}

export function ThrottleButton({ job }: { readonly job: Job }): ReactElement {
  const text = useWords(words);
  const [typed, setTyped] = useState<string>();
  const open = (): void =>
    setTyped(String(Number((job.bytes_per_second / mebibyte).toPrecision(3))));
  const send = async (bytes_per_second: number): Promise<void> => {
    if (
      await sendOrder({
        title: text.throttle,
        path: '/api/admin/rebalance/throttle',
        json: { bytes_per_second },
      })
    )
      setTyped(undefined);
  };
  useKeys({ t: open });
  return (
    <>
      <GuardedButton needs="server:manage" className="btn" onClick={open}>
        {text.throttle}
      </GuardedButton>
      {typed !== undefined && (
        <FormDialog
          title={text.throttle}
          onClose={() => setTyped(undefined)}
          onSubmit={() => send(bytesPerSecond(typed))}
        >
          <TextInput
            label={text.rateInput}
            {...rateInput}
            autoFocus
            value={typed}
            onChange={setTyped}
          />
        </FormDialog>
      )}
    </>
  );
}
