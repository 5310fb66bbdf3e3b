import { useState, type ReactElement } from 'react';
import { Select } from '../../components/inputs.tsx';
import { Loaded } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { useResponse } from '../../server/api.ts';
import { useCollections } from '../../server/collections.ts';
import { currentNamespace, useNamespaces } from '../../server/namespaces.ts';
import { useWords } from '../../i18n/language.ts';
import { Grants } from './grants.tsx';
import { usePermissionNames, userPath, type WithUsers } from './records.ts';
import { words } from './texts.ts';
import { shownName } from '@themisdb/protocol';

/** Asks the server whether a user has a permission in a namespace or collection. */
export function PermissionCheck({ users }: WithUsers): ReactElement {
  const text = useWords(words);
  const [asked, setAsked] = useState({
    name: '',
    right: 'entity:read',
    namespace: currentNamespace.get(),
    collection: '',
  });
  const set = (part: Partial<typeof asked>): void => setAsked({ ...asked, ...part });
  const user = users.find(({ name }) => name === asked.name) ?? users[0]!;
  const rights = usePermissionNames();
  const namespaces = useNamespaces() ?? [];
  const { data: collections = [] } = useCollections(asked.namespace);
  const query =
    asked.collection === '' ? '' : `?collection=${encodeURIComponent(asked.collection)}`;
  const response = useResponse<{ readonly permissions: readonly string[] }>(
    `${userPath(user.name)}/permissions${query}`,
    { namespace: asked.namespace },
  );
  return (
    <div className="stack">
      <div className="question">
        <Select
          label={text.person}
          options={users.map(({ name }) => name)}
          value={user.name}
          onChange={(name) => set({ name })}
        />
        <Select
          label={text.right}
          options={rights}
          names={text.rights}
          value={asked.right}
          onChange={(right) => set({ right })}
        />
        <Select
          label={text.namespace}
          options={namespaces}
          value={asked.namespace}
          onChange={(namespace) => set({ namespace, collection: '' })}
        />
        <Select
          label={text.collection}
          options={['', ...collections.map(({ name }) => name)]}
          names={{
            '': text.any,
            ...Object.fromEntries(collections.map((each) => [each.name, shownName(each)])),
          }}
          value={asked.collection}
          onChange={(collection) => set({ collection })}
        />
      </div>
      <div className="b" role="status">
        <Loaded query={response}>
          {({ permissions }) =>
            permissions.includes(asked.right) ? (
              <Status state="fine">{text.allowed(user.name)}</Status>
            ) : (
              <Status state="broken">{text.denied(user.name)}</Status>
            )
          }
        </Loaded>
      </div>
      <Grants grants={user.grants} />
    </div>
  );
}
