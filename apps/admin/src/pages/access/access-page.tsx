import { useState, type ReactElement } from 'react';
import { Icon } from '../../look/icon.tsx';
import { GuardedButton } from '../../parts/guarded-button.tsx';
import { Headline, Loaded, Pane } from '../../parts/pane.tsx';
import { useStore } from '../../parts/store.ts';
import { useAnswer } from '../../server/api.ts';
import { caller } from '../../server/session.ts';
import { useKeys } from '../../shell/keys.ts';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../words/language.ts';
import { ApiKeys, NewKey } from './api-keys.tsx';
import { MayThey } from './may-they.tsx';
import { NewPerson, People } from './people.tsx';
import type { WithUsers } from './records.ts';
import { Roles } from './roles.tsx';
import { words } from './words.ts';
import './access.css';

export function AccessPage(): ReactElement {
  const text = useWords(words);
  const answer = useAnswer<WithUsers>('/api/admin/users');
  const users = answer.data?.users ?? [];
  const isOpen = useStore(caller)?.type === 'anyone';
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
        <span className="sr-s">{text.addPerson}</span>
      </GuardedButton>
    </>
  );
  return (
    <Page title={text.title} actions={actions} keys={[['N', text.addPerson]]}>
      {isOpen && <Headline sentence={text.open} detail={text.openWhy} />}
      <Loaded query={answer}>
        {() => (
          <div className="panes with-details">
            <People users={users} />
            <Pane title={text.may}>
              {users.length === 0 ? (
                <p className="dim">{text.mayWhy}</p>
              ) : (
                <MayThey users={users} />
              )}
            </Pane>
            <Roles />
            <ApiKeys />
          </div>
        )}
      </Loaded>
      {adding === 'person' && <NewPerson onClose={close} />}
      {adding === 'key' && <NewKey users={users} onClose={close} />}
    </Page>
  );
}
