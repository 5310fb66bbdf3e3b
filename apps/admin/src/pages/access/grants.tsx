import type { ReactElement } from 'react';
import { InputRows, listOf, Select, TextInput } from '../../components/inputs.tsx';
import { useNamespaces } from '../../server/namespaces.ts';
import type { Grant } from '../../server/session.ts';
import { useWords } from '../../i18n/language.ts';
import { useRoles } from './records.ts';
import { words } from './texts.ts';

/** A grant as edited in the form, with comma-separated lists. */
export type TypedGrant = Readonly<Record<keyof Grant, string>>;

export const blankGrant: TypedGrant = { role: 'viewer', namespaces: '*', collections: '' };

export function typedGrant({ role, namespaces, collections = [] }: Grant): TypedGrant {
  return { role, namespaces: namespaces.join(', '), collections: collections.join(', ') };
}

export function grantOf({ role, namespaces, collections }: TypedGrant): Grant {
  return {
    role,
    namespaces: listOf(namespaces),
    ...(collections.trim() !== '' && { collections: listOf(collections) }),
  };
}

export function Grants({ grants }: { readonly grants: readonly Grant[] }): ReactElement {
  const text = useWords(words);
  return (
    <span className="row wrap">
      {grants.map(typedGrant).map(({ role, namespaces, collections }, at) => (
        <span key={at} className="dim">
          <span className="tag">{role}</span>
          {namespaces !== '*' && ` ${text.in} ${namespaces}`}
          {collections !== '' && ` / ${collections}`}
        </span>
      ))}
    </span>
  );
}

interface GrantInputsProps {
  readonly label: string;
  readonly value: readonly TypedGrant[];
  readonly onChange: (grants: readonly TypedGrant[]) => void;
}

export function GrantInputs(props: GrantInputsProps): ReactElement {
  const text = useWords(words);
  const roles = useRoles().data?.roles.map(({ name }) => name) ?? [];
  const known = ['*', ...(useNamespaces() ?? [])];
  return (
    <InputRows {...props} add={text.addRole} blank={blankGrant}>
      {(grant, change, at) => (
        <>
          <Select
            isBare={at > 0}
            label={text.role}
            options={roles}
            value={grant.role}
            onChange={(role) => change({ role })}
          />
          <TextInput
            isBare={at > 0}
            required
            label={text.namespaces}
            suggestions={known}
            value={grant.namespaces}
            onChange={(namespaces) => change({ namespaces })}
          />
          <TextInput
            isBare={at > 0}
            label={text.collections}
            value={grant.collections}
            onChange={(collections) => change({ collections })}
          />
        </>
      )}
    </InputRows>
  );
}
