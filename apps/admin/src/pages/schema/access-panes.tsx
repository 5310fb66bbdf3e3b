import type { CollectionBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

const commands: Readonly<Record<string, string>> = {
  '*': 'ALL',
  r: 'SELECT',
  a: 'INSERT',
  w: 'UPDATE',
  d: 'DELETE',
  D: 'TRUNCATE',
  x: 'REFERENCES',
  t: 'TRIGGER',
  H: 'HISTORY',
};

/** The privileges and policies of a collection, which SQL statements change. */
export function AccessPanes({
  collection: { access = {} },
}: {
  readonly collection: CollectionBody;
}): ReactElement {
  const text = useWords(words);
  const { owner, grants = [], policies = [], hasRowSecurity = false } = access;
  const holders = [
    ...(owner === undefined ? [] : [{ role: owner, held: text.owner }]),
    ...grants.map(({ role, privileges }) => ({
      role,
      held: Array.from(privileges, (each) => commands[each]).join(', '),
    })),
  ];
  return (
    <>
      {holders.length > 0 && (
        <Pane isFlush title={text.privileges} count={holders.length}>
          <Table
            label={text.privileges}
            rows={holders}
            keyOf={(each) => String(holders.indexOf(each))}
            columns={[
              { title: text.grantee, className: 'm', cell: ({ role }) => role },
              { title: text.privileges, cell: ({ held }) => held },
            ]}
          />
        </Pane>
      )}
      {(hasRowSecurity || policies.length > 0) && (
        <Pane
          isFlush
          title={hasRowSecurity ? text.policies : text.policiesOff}
          count={policies.length}
        >
          <Table
            label={text.policies}
            rows={policies}
            keyOf={({ name }) => name}
            empty={text.noPolicies}
            columns={[
              { title: text.policy, className: 'm', cell: ({ name }) => name },
              { title: text.grantee, className: 'm', cell: ({ roles }) => roles.join(', ') },
              {
                title: text.condition,
                className: 'm',
                cell: ({ isPermissive, command, using, check }) =>
                  [
                    !isPermissive && 'AS RESTRICTIVE',
                    `FOR ${commands[command]}`,
                    using && `USING (${using})`,
                    check && `WITH CHECK (${check})`,
                  ]
                    .filter(Boolean)
                    .join(' '),
              },
            ]}
          />
        </Pane>
      )}
    </>
  );
}
