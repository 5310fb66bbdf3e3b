import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { useStore } from '../../lib/store.ts';
import { useResponse } from '../../server/api.ts';
import { caller } from '../../server/session.ts';
import { useKeys } from '../../shell/keys.ts';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../i18n/language.ts';
import { ApiKeys, NewKey } from './api-keys.tsx';
import { PermissionCheck } from './permission-check.tsx';
import { NewUser, Users } from './users.tsx';
import type { WithUsers } from './records.ts';
import { Roles } from './roles.tsx';
import { words } from './texts.ts';
import './access.css';

export function AccessPage(): ReactElement {
  const text = useWords(words);
  const response = useResponse<WithUsers>('/api/admin/users');
  const users = response.data?.users ?? [];
  const isOpen = useStore(caller)?.type === 'unrestricted';
  const [adding, setAdding] = useState<'person' | 'key'>();
  const close = (): void => setAdding(undefined);
  useKeys({ n: () => setAdding('person') });
  const actions = (
    <>
      <button className="btn" disabled={users.length === 0} onClick={() => setAdding('key')}>
        <Icon name="key" isSmall />
        <span className="sr-s">{text.newKey}</span>
      </button>
      <GuardedButton
        needs="access:manage"
        className="btn main-act"
        onClick={() => setAdding('person')}
      >
        <Icon name="plus" isSmall />
        <span className="sr-s">{text.addUser}</span>
      </GuardedButton>
    </>
  );
  return (
    <Page title={text.title} actions={actions} keys={[['N', text.addUser]]}>
      {isOpen && <Headline sentence={text.open} detail={text.openWhy} />}
      <Loaded query={response}>
        {() => (
          <div className="panes with-details">
            <Users users={users} />
            <Pane title={text.may}>
              {users.length === 0 ? (
                <p className="dim">{text.mayWhy}</p>
              ) : (
                <PermissionCheck users={users} />
              )}
            </Pane>
            <Roles />
            <ApiKeys />
          </div>
        )}
      </Loaded>
      {adding === 'person' && <NewUser onClose={close} />}
      {adding === 'key' && <NewKey users={users} onClose={close} />}
    </Page>
  );
}
