import { useState, type ReactElement } from 'react';
import { FormDialog } from '../../components/form-dialog.tsx';
import { TextInput } from '../../components/inputs.tsx';
import { Loaded, Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { useResponse } from '../../server/api.ts';
import { holderOf, type Certificate } from '../../server/certificates.ts';
import { sendAdminRequest } from '../../server/signed-requests.ts';
import { shellWord } from '../../server/requests.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';
import { useTopology } from '../../server/topology.ts';

interface Revocation {
  readonly serial_number: string;
  readonly reason?: string;
  readonly revoked: string;
}

const path = '/api/admin/revocations';

export function Revocations(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const response = useResponse<{ readonly revocations: readonly Revocation[] }>(path, {
    isQuiet: true,
  });
  return (
    <Pane
      isFlush
      title={text.revocations}
      count={response.data?.revocations.length}
      actions={<RevokeButton />}
    >
      <Loaded query={response}>
        {({ revocations }) => (
          <Table
            label={text.revocations}
            rows={revocations}
            keyOf={(row) => row.serial_number}
            empty={text.noRevocations}
            columns={[
              { title: text.serial, cell: (row) => <code>{row.serial_number}</code> },
              { title: text.when, cell: (row) => format.dateTime(new Date(row.revoked)) },
              { title: text.reason, cell: (row) => <bdi>{row.reason ?? '–'}</bdi> },
            ]}
          />
        )}
      </Loaded>
    </Pane>
  );
}

/**
 * Revokes a listed certificate after the user confirms its name, or any other certificate by serial
 * number.
 */
export function RevokeButton({
  certificate,
}: {
  readonly certificate?: Certificate;
}): ReactElement {
  const text = useWords(words);
  const [form, setForm] = useState<{ readonly typed: string; readonly reason: string }>();
  const isAlone = useTopology().data?.nodes.length === 1;
  const name = certificate && holderOf(certificate);
  const title = name === undefined ? text.revokeOne : text.revokeNamed(name);
  const revoke = async (serial_number: string, reason: string): Promise<void> => {
    const command = `revoke ${shellWord(serial_number)} --reason ${shellWord(reason)}`;
    if (await sendAdminRequest({ title, path, json: { serial_number, reason }, command }))
      setForm(undefined);
  };
  return (
    <>
      <button className="btn sm danger" onClick={() => setForm({ typed: '', reason: '' })}>
        {name === undefined ? title : text.revoke} …
      </button>
      {form !== undefined && (
        <FormDialog
          isDangerous
          title={title}
          action={text.revoke}
          isReady={name === undefined || form.typed === name}
          onClose={() => setForm(undefined)}
          onSubmit={() => revoke(certificate?.serial_number ?? form.typed, form.reason)}
        >
          <p>
            {text.loss} {certificate?.kind === 'node' && (isAlone ? text.onlyNode : text.nodeLoss)}
          </p>
          <TextInput
            label={name === undefined ? text.serialInput : text.typeName(name)}
            required
            autoFocus
            value={form.typed}
            onChange={(typed) => setForm({ ...form, typed: typed.trim() })}
          />
          <TextInput
            label={text.reason}
            maxLength={200}
            value={form.reason}
            onChange={(reason) => setForm({ ...form, reason })}
          />
        </FormDialog>
      )}
    </>
  );
}
