import { useState, type ReactElement } from 'react';
import { FormDialog } from '../../components/form-dialog.tsx';
import { Select, TextInput } from '../../components/inputs.tsx';
import { Loaded, Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { showToast } from '../../components/toast.tsx';
import { change, useResponse } from '../../server/api.ts';
import { dayMs, useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { GrantInputs, grantOf, Grants, type TypedGrant } from './grants.tsx';
import type { ApiKey, WithUsers } from './records.ts';
import { SecretDialog } from './secret-dialog.tsx';
import { words } from './texts.ts';

const path = '/api/admin/api-keys';
const nameOf = ({ label, id }: ApiKey): string => label ?? id;

export function ApiKeys(): ReactElement {
  const text = useWords(words);
  const response = useResponse<{ readonly keys: readonly ApiKey[] }>(path, { isQuiet: true });
  const [revoking, setRevoking] = useState<ApiKey>();
  const revoke = async (key: ApiKey): Promise<void> => {
    await change('DELETE', `${path}/${encodeURIComponent(key.id)}`);
    setRevoking(undefined);
    showToast(text.revoked(nameOf(key)));
  };
  const entry = (key: ApiKey): ReactElement => (
    <li key={key.id} className="sect row">
      <div className="grow">
        <div className="m cut" dir="auto">
          {nameOf(key)}
        </div>
        <div className="dim cut">
          {text.actsAs} {key.user} · <code>{key.id.slice(0, 8)}</code>
        </div>
        {key.grants !== undefined && <Grants grants={key.grants} />}
        <Expiry expires={key.expires} />
      </div>
      <button
        className="btn sm danger"
        aria-label={text.revokeKey(nameOf(key))}
        onClick={() => setRevoking(key)}
      >
        {text.revoke}
      </button>
    </li>
  );
  return (
    <Pane isFlush title={text.keys} count={response.data?.keys.length}>
      <Loaded query={response}>
        {({ keys }) =>
          keys.length === 0 ? <p className="pane dim">{text.noKeys}</p> : <ul>{keys.map(entry)}</ul>
        }
      </Loaded>
      {revoking !== undefined && (
        <FormDialog
          isDangerous
          title={text.revokeKey(nameOf(revoking))}
          action={text.revoke}
          onClose={() => setRevoking(undefined)}
          onSubmit={() => revoke(revoking)}
        >
          <p>{text.revokeLoss}</p>
        </FormDialog>
      )}
    </Pane>
  );
}

function Expiry({ expires }: { readonly expires: string | undefined }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  if (expires === undefined) return <Status state="fine">{text.neverEnds}</Status>;
  const leftMs = Date.parse(expires) - Date.now();
  if (leftMs <= 0) return <Status state="off">{text.ended}</Status>;
  return (
    <Status state={leftMs < 7 * dayMs ? 'attention' : 'fine'}>
      {text.ends} {format.ago(new Date(expires))}
    </Status>
  );
}

export function NewKey({
  users,
  onClose,
}: WithUsers & { readonly onClose: () => void }): ReactElement {
  const text = useWords(words);
  const [label, setLabel] = useState('');
  const [user, setUser] = useState(users[0]!.name);
  const [days, setDays] = useState('90');
  const [grants, setGrants] = useState<readonly TypedGrant[]>([]);
  const [secret, setSecret] = useState<string>();
  const create = async (): Promise<void> => {
    const { key } = await change<{ key: string }>('POST', path, {
      user,
      label,
      ...(days !== '' && { expires_in_ms: Number(days) * dayMs }),
      ...(grants.length > 0 && { grants: grants.map(grantOf) }),
    });
    setSecret(key);
  };
  if (secret !== undefined) return <SecretDialog title={label} secret={secret} onClose={onClose} />;
  return (
    <FormDialog title={text.newKey} action={text.create} onClose={onClose} onSubmit={create}>
      <TextInput label={text.label} required autoFocus value={label} onChange={setLabel} />
      <Select
        label={text.actsAs}
        options={users.map(({ name }) => name)}
        value={user}
        onChange={setUser}
      />
      <TextInput
        label={text.days}
        type="number"
        min={1}
        max={36_500}
        value={days}
        onChange={setDays}
      />
      <GrantInputs label={text.limit} value={grants} onChange={setGrants} />
    </FormDialog>
  );
}
