import { useQuery } from '@tanstack/react-query';
import { useId, useState, type ReactElement } from 'react';
import { useWords } from '../../i18n/language.ts';
import { clientOf } from '../../server/client.ts';
import { words } from './texts.ts';

interface RoleFieldProps {
  readonly namespace: string;
  readonly value: string;
  readonly isDisabled: boolean;
  readonly onChange: (value: string) => void;
}

const rolesQuery = `SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_' ORDER BY 1 LIMIT 200`;

/** The SQL role as which a query runs. The roles are suggested once the field has had the focus. */
export function RoleField({
  namespace,
  value,
  isDisabled,
  onChange,
}: RoleFieldProps): ReactElement {
  const text = useWords(words);
  const id = useId();
  const [hadFocus, setHadFocus] = useState(false);
  const { data } = useQuery({
    queryKey: ['collections', namespace, 'roles'],
    enabled: hadFocus,
    queryFn: () => clientOf(namespace).sql<{ rolname: string }>(rolesQuery),
  });
  return (
    <>
      <input
        className={`field q-role ${value === '' ? 'hide-s' : ''}`}
        aria-label={text.role}
        placeholder={text.role}
        title={text.roleHint}
        spellCheck={false}
        list={id}
        disabled={isDisabled}
        value={isDisabled ? '' : value}
        onFocus={() => setHadFocus(true)}
        onChange={(event) => onChange(event.target.value)}
      />
      <datalist id={id}>
        {data?.rows.map(({ rolname }) => (
          <option key={rolname} value={rolname} />
        ))}
      </datalist>
    </>
  );
}
