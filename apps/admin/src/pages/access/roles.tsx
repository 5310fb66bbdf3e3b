import { useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { FormDialog } from '../../components/form-dialog.tsx';
import { Checkbox, TextInput, toggled } from '../../components/inputs.tsx';
import { Loaded, Pane } from '../../components/pane.tsx';
import { FailureBar } from '../../components/states.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { showToast } from '../../components/toast.tsx';
import { change } from '../../server/api.ts';
import { useWords } from '../../i18n/language.ts';
import { usePermissionNames, useRoles, type Role } from './records.ts';
import { words } from './texts.ts';

const blankRole: Role = { name: '', permissions: [], is_built_in: false };

/** A matrix of permissions by role. Clicking the heading of a custom role opens its editor. */
export function Roles(): ReactElement {
  const text = useWords(words);
  const response = useRoles();
  const rights = usePermissionNames();
  const [edited, setEdited] = useState<Role>();
  const columnOf = (role: Role): Column<string> => ({
    title: role.is_built_in ? (
      role.name
    ) : (
      <button
        className="btn quiet sm"
        aria-label={text.changeNamed(role.name)}
        onClick={() => setEdited(role)}
      >
        <span className="acc">{role.name}</span>
      </button>
    ),
    className: 'c',
    cell: (right) =>
      role.permissions.includes(right) ? (
        <Icon name="fine" isSmall className="ok" label={text.yes} />
      ) : (
        <span className="dim" role="img" aria-label={text.no}>
          –
        </span>
      ),
  });
  return (
    <Pane
      isFlush
      title={text.matrix}
      actions={
        <button className="btn quiet sm" onClick={() => setEdited(blankRole)}>
          <Icon name="plus" isSmall />
          {text.newRole}
        </button>
      }
    >
      <Loaded query={response}>
        {({ roles }) => (
          <Table
            label={text.matrix}
            rows={rights}
            keyOf={(right) => right}
            columns={[
              {
                title: text.right,
                cell: (right) => (
                  <>
                    {text.rights[right] ?? right} <code className="dim hide-s">{right}</code>
                  </>
                ),
              },
              ...roles.map(columnOf),
            ]}
          />
        )}
      </Loaded>
      {edited !== undefined && <RoleDialog role={edited} onClose={() => setEdited(undefined)} />}
    </Pane>
  );
}

function RoleDialog({
  role,
  onClose,
}: {
  readonly role: Role;
  readonly onClose: () => void;
}): ReactElement {
  const text = useWords(words);
  const rights = usePermissionNames();
  const [name, setName] = useState(role.name);
  const [permissions, setPermissions] = useState(role.permissions);
  const [refusal, setRefusal] = useState<unknown>();
  const isNew = role === blankRole;
  const isTaken = useRoles().data?.roles.some((other) => isNew && other.name === name) === true;
  const path = `/api/admin/roles/${encodeURIComponent(name)}`;
  const save = async (): Promise<void> => {
    await change('PUT', path, { permissions, summary: role.summary });
    onClose();
    showToast(text.saved(name));
  };
  return (
    <FormDialog
      title={isNew ? text.newRole : text.changeNamed(name)}
      action={text.save}
      isReady={permissions.length > 0 && !isTaken}
      onClose={onClose}
      onSubmit={save}
    >
      {isNew && (
        <TextInput
          label={isTaken ? text.taken : text.name}
          aria-invalid={isTaken}
          required
          autoFocus
          value={name}
          onChange={setName}
        />
      )}
      <div className="checks">
        {rights.map((right) => (
          <Checkbox
            key={right}
            label={text.rights[right] ?? right}
            value={permissions.includes(right)}
            onChange={(isOn) => setPermissions(toggled(permissions, right, isOn))}
          />
        ))}
      </div>
      {refusal !== undefined && <FailureBar error={refusal} />}
      {!isNew && (
        <div>
          <button
            type="button"
            className="btn sm danger"
            onClick={() => void change('DELETE', path).then(onClose, setRefusal)}
          >
            {text.removeRole}
          </button>
        </div>
      )}
    </FormDialog>
  );
}
