import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { DangerDialog } from '../../components/danger-dialog.tsx';
import { FormDialog } from '../../components/form-dialog.tsx';
import { TextInput } from '../../components/inputs.tsx';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { showToast } from '../../components/toast.tsx';
import { change, refetchAll } from '../../server/api.ts';
import { clientOf } from '../../server/client.ts';
import { caller, signIn } from '../../server/session.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import {
  blankGrant,
  GrantInputs,
  grantOf,
  Grants,
  typedGrant,
  type TypedGrant,
} from './grants.tsx';
import { userPath, type User, type WithUsers } from './records.ts';
import { SecretDialog } from './secret-dialog.tsx';
import { words } from './texts.ts';

export function Users({ users }: WithUsers): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const [changing, setChanging] = useState<User>();
  const [removing, setRemoving] = useState<string>();
  const actions = (user: User): ReactElement => (
    <span className="row tight ask-acts">
      <button
        className="btn quiet sm"
        aria-label={text.changeNamed(user.name)}
        onClick={() => setChanging(user)}
      >
        {text.change}
      </button>
      <button
        className="btn quiet sm ic"
        aria-label={text.remove(user.name)}
        onClick={() => setRemoving(user.name)}
      >
        <Icon name="trash" isSmall />
      </button>
    </span>
  );
  return (
    <Pane isFlush title={text.people} count={users.length}>
      <Table
        label={text.people}
        rows={users}
        keyOf={({ name }) => name}
        empty={text.noUsers}
        columns={[
          {
            title: text.name,
            cell: ({ name }) => (
              <span className="row">
                <span className="avatar" aria-hidden>
                  {name[0]}
                </span>
                <b className="m">{name}</b>
                {name === caller.get()?.user && <span className="dim">{text.you}</span>}
              </span>
            ),
          },
          {
            title: text.roles,
            cell: ({ grants, member_of: groups = [], can_log_in: canLogIn = true }) => (
              <span className="row">
                <Grants grants={grants} />
                {[...groups.map((each) => `IN ROLE ${each}`), ...(canLogIn ? [] : ['NOLOGIN'])].map(
                  (each) => (
                    <span key={each} className="tag">
                      {each}
                    </span>
                  ),
                )}
              </span>
            ),
          },
          {
            title: text.since,
            className: 'dim hide-s',
            cell: ({ created }) => format.date(new Date(created)),
          },
          { cell: actions },
        ]}
      />
      {changing !== undefined && (
        <EditUser user={changing} onClose={() => setChanging(undefined)} />
      )}
      {removing !== undefined && (
        <DangerDialog
          title={text.remove(removing)}
          loss={text.removeLoss}
          name={removing}
          instruction={text.typeName(removing)}
          keep={text.keep}
          onClose={() => setRemoving(undefined)}
          onConfirm={() => change('DELETE', userPath(removing)).then(() => setRemoving(undefined))}
        />
      )}
    </Pane>
  );
}

const passwordInput = { type: 'password', minLength: 8, autoComplete: 'new-password' };

export function NewUser({ onClose }: { readonly onClose: () => void }): ReactElement {
  const text = useWords(words);
  const isFirst = caller.get()?.type === 'unrestricted';
  const [name, setName] = useState('');
  const [password, setPassword] = useState('');
  const [grants, setGrants] = useState<readonly TypedGrant[]>([
    isFirst ? { ...blankGrant, role: 'admin' } : blankGrant,
  ]);
  const [random, setRandom] = useState<string>();
  const [note, setNote] = useState<string>();
  const add = async (): Promise<void> => {
    const json = { name, grants: grants.map(grantOf), ...(password !== '' && { password }) };
    const made = await clientOf('default').request<{
      password?: string;
      password_expires?: string;
    }>('POST', '/api/admin/users', { json });
    setNote(made.password_expires && text.passwordEnds(made.password_expires.slice(0, 10)));
    setRandom(made.password);
    // Creating the first user enables authentication, so the console must sign in too.
    await (isFirst ? signIn(name, made.password ?? password) : refetchAll());
    if (made.password === undefined) onClose();
  };
  if (random !== undefined)
    return (
      <SecretDialog title={text.passwordOf(name)} secret={random} note={note} onClose={onClose} />
    );
  return (
    <FormDialog title={text.addUser} onClose={onClose} onSubmit={add}>
      {isFirst && <p className="dim">{text.openWhy}</p>}
      <TextInput label={text.name} required autoFocus value={name} onChange={setName} />
      <TextInput label={text.password} {...passwordInput} value={password} onChange={setPassword} />
      <GrantInputs label={text.roles} value={grants} onChange={setGrants} />
    </FormDialog>
  );
}

function EditUser({
  user,
  onClose,
}: {
  readonly user: User;
  readonly onClose: () => void;
}): ReactElement {
  const text = useWords(words);
  const [stored] = useState<readonly TypedGrant[]>(user.grants.map(typedGrant));
  const [grants, setGrants] = useState(stored);
  const [password, setPassword] = useState('');
  const save = async (): Promise<void> => {
    await change('PATCH', userPath(user.name), {
      ...(grants !== stored && { grants: grants.map(grantOf) }),
      ...(password !== '' && { password }),
    });
    onClose();
    showToast(text.saved(user.name));
  };
  return (
    <FormDialog
      title={text.changeNamed(user.name)}
      action={text.save}
      onClose={onClose}
      onSubmit={save}
    >
      <GrantInputs label={text.roles} value={grants} onChange={setGrants} />
      <TextInput
        label={text.newPassword}
        {...passwordInput}
        value={password}
        onChange={setPassword}
      />
    </FormDialog>
  );
}
