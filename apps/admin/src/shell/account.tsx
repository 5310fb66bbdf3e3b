import { useState, type ReactElement } from 'react';
import { FormDialog } from '../components/form-dialog.tsx';
import { TextInput } from '../components/inputs.tsx';
import { MenuButton } from '../components/menu-button.tsx';
import { useStore } from '../lib/store.ts';
import { showToast, showErrorToast } from '../components/toast.tsx';
import { clientOf } from '../server/client.ts';
import { askBeforeLoss, hasUnsaved } from '../routing/unsaved.ts';
import { caller, signIn, signOut } from '../server/session.ts';
import { useWords } from '../i18n/language.ts';

const words = {
  en: {
    open: 'open',
    openHint:
      'Authentication is off. Any program on this machine can connect; other machines cannot.',
    account: (name: string) => `Signed in as ${name}`,
    signOut: 'Sign out',
    change: 'Change the password',
    old: 'Current password',
    next: 'New password, at least 8 characters',
    changed: 'Password changed. Your other sessions were signed out',
  },
  de: {
    open: 'offen',
    openHint:
      'Ohne Anmeldung: Jedes Programm auf diesem Rechner kann sich verbinden, kein anderer Rechner.',
    account: (name: string) => `Angemeldet als ${name}`,
    signOut: 'Abmelden',
    change: 'Passwort ändern',
    old: 'Bisheriges Passwort',
    next: 'Neues Passwort, mindestens 8 Zeichen',
    changed: 'Das Passwort ist geändert, andere Sitzungen sind beendet',
  },
};

export function Account(): ReactElement | null {
  const text = useWords(words);
  const { type, user } = useStore(caller) ?? {};
  const [isChanging, setChanging] = useState(false);
  if (type === 'unrestricted')
    return (
      <span className="tag warn hide-s" title={text.openHint}>
        {text.open}
      </span>
    );
  if (user === undefined) return null;
  const items = [
    ...(type === 'user' ? [{ label: text.change, run: () => setChanging(true) }] : []),
    {
      label: text.signOut,
      run: () => askBeforeLoss(hasUnsaved(), () => void signOut().catch(showErrorToast)),
    },
  ];
  return (
    <>
      <MenuButton label={text.account(user)} icon="users" items={items}>
        <span className="account cut hide-s">{user}</span>
      </MenuButton>
      {isChanging && <ChangePassword user={user} onClose={() => setChanging(false)} />}
    </>
  );
}

function ChangePassword({
  user,
  onClose,
}: {
  readonly user: string;
  readonly onClose: () => void;
}): ReactElement {
  const text = useWords(words);
  const [old, setOld] = useState('');
  const [next, setNext] = useState('');
  const save = async (): Promise<void> => {
    await clientOf('default').request('PUT', '/auth/password', { json: { old, new: next } });
    await signIn(user, next);
    onClose();
    showToast(text.changed);
  };
  return (
    <FormDialog title={text.change} onClose={onClose} onSubmit={save}>
      <TextInput
        label={text.old}
        type="password"
        required
        autoFocus
        autoComplete="current-password"
        value={old}
        onChange={setOld}
      />
      <TextInput
        label={text.next}
        type="password"
        required
        minLength={8}
        autoComplete="new-password"
        value={next}
        onChange={setNext}
      />
    </FormDialog>
  );
}
