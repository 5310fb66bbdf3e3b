import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { FormDialog } from '../../components/form-dialog.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { TextInput } from '../../components/inputs.tsx';
import { showErrorToast } from '../../components/toast.tsx';
import type { Job } from '../../server/moves.ts';
import { sendAdminRequest } from '../../server/signed-requests.ts';
import { useKeys } from '../../shell/keys.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

const mebibyte = 2 ** 20;

/** The attributes of an input for a rate in MiB/s. */
export const rateInput = { type: 'number', required: true, min: 0.001, step: 'any' };

export function bytesPerSecond(typed: string): number {
  return Math.round(Number(typed) * mebibyte);
}

function request(verb: string, title: string): Promise<boolean> {
  if (verb === 'add')
    return sendAdminRequest({ title, path: '/api/admin/shards', command: 'add-shard' });
  return sendAdminRequest({
    title,
    path: `/api/admin/rebalance/${verb}`,
    command: `rebalance ${verb}`,
  });
}

export function PauseButton({ isPaused }: { readonly isPaused: boolean }): ReactElement {
  const verb = isPaused ? 'resume' : 'pause';
  const label = useWords(words).verbs[verb];
  const send = (): void => void request(verb, label).catch(showErrorToast);
  useKeys({ ' ': send });
  return (
    <GuardedButton needs="server:manage" className="btn" onClick={send}>
      <Icon name={isPaused ? 'play' : 'pause'} isSmall />
      {label}
    </GuardedButton>
  );
}

/** A button that explains a request's consequences and asks for confirmation before sending it. */
export function ConfirmedRequest({
  verb,
  className,
}: {
  readonly verb: 'cancel' | 'undo' | 'add';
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
          onSubmit={async () => setAsking(!(await request(verb, title)))}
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
      await sendAdminRequest({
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
