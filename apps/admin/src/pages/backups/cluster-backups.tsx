import { useMutation } from '@tanstack/react-query';
import type { BackupJob, BackupStatus } from '@themisdb/protocol';
import { useEffect, useState, type ReactElement } from 'react';
import { FormDialog } from '../../components/form-dialog.tsx';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { TextInput } from '../../components/inputs.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { change, useResponse } from '../../server/api.ts';
import { currentNamespace } from '../../server/namespaces.ts';
import { showErrorToast } from '../../components/toast.tsx';

const words = {
  en: {
    never: 'The cluster has no backup yet.',
    last: (ago: string) => `Last backup of the cluster: ${ago}`,
    every: (every: string, keep: string) =>
      `A backup is taken every ${every}, and stays restorable for ${keep}.`,
    unscheduled: 'There is no schedule. Set one with themisdb backup schedule.',
    overdue: 'The next backup is overdue.',
    now: 'Back up now',
    periods: 'Restorable periods',
    from: 'From',
    to: 'To',
    backups: 'Backups',
    size: 'Size',
    jobs: 'Recent jobs',
    job: 'Job',
    started: 'Started',
    outcome: 'Outcome',
    none: 'None yet.',
    states: { running: 'running', done: 'done', failed: 'failed', cancelled: 'cancelled' },
    restore: 'Restore a table',
    restoreWhy:
      'The table or collection is restored into the running cluster. An existing one is never overwritten.',
    namespace: 'Namespace',
    collection: 'Table or collection',
    as: 'New name (optional)',
    time: 'Point in time (optional)',
  },
  de: {
    never: 'Der Cluster hat noch keine Sicherung.',
    last: (ago: string) => `Letzte Sicherung des Clusters: ${ago}`,
    every: (every: string, keep: string) =>
      `Alle ${every} entsteht eine Sicherung, die ${keep} lang erhalten bleibt.`,
    unscheduled: 'Es gibt keinen Zeitplan. themisdb backup schedule legt einen an.',
    overdue: 'Die nächste Sicherung ist überfällig.',
    now: 'Jetzt sichern',
    periods: 'Gesicherte Zeiträume',
    from: 'Von',
    to: 'Bis',
    backups: 'Sicherungen',
    size: 'Größe',
    jobs: 'Letzte Aufträge',
    job: 'Auftrag',
    started: 'Begonnen',
    outcome: 'Ergebnis',
    none: 'Noch keine.',
    states: {
      running: 'läuft',
      done: 'fertig',
      failed: 'fehlgeschlagen',
      cancelled: 'abgebrochen',
    },
    restore: 'Tabelle wiederherstellen',
    restoreWhy:
      'Die Collection oder Tabelle entsteht im laufenden Cluster. Eine vorhandene wird nie überschrieben.',
    namespace: 'Namespace',
    collection: 'Tabelle oder Collection',
    as: 'Neuer Name (optional)',
    time: 'Zeitpunkt (optional)',
  },
};

type Chain = Readonly<Record<'from_ms' | 'to_ms' | 'backups' | 'bytes', number>> & {
  readonly name: string;
  readonly source: string;
};

interface Target {
  readonly target: string;
  readonly source: string;
  readonly chains: readonly Chain[];
}

const path = '/api/admin/backups';

/** The backups in the cluster's target, which are the same on every node. */
export function ClusterBackups({ status }: { readonly status: BackupStatus }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { last_ms, due_ms = Infinity, now_ms, schedule, failure } = status;
  const jobs = useResponse<{ readonly jobs: readonly BackupJob[] }>(`${path}/jobs`, {
    everyMs: 3_000,
  });
  const [isRestoring, setRestoring] = useState(false);
  const { mutate, isPending } = useMutation({
    mutationFn: () => change('POST', path, { full: false }),
    onError: showErrorToast,
  });
  return (
    <>
      <Headline
        sentence={last_ms === undefined ? text.never : text.last(format.ago(new Date(last_ms)))}
        detail={[
          schedule
            ? text.every(format.duration(schedule.every_ms), format.duration(schedule.keep_ms))
            : text.unscheduled,
          now_ms > due_ms && text.overdue,
          failure?.message,
        ]
          .filter(Boolean)
          .join(' ')}
        actions={
          <>
            <GuardedButton
              needs="server:backup"
              className="btn"
              onClick={() => isPending || mutate()}
            >
              {text.now}
            </GuardedButton>
            <GuardedButton needs="server:backup" className="btn" onClick={() => setRestoring(true)}>
              {text.restore}
            </GuardedButton>
          </>
        }
      />
      <Periods lastMs={last_ms} />
      <Pane isFlush title={text.jobs}>
        <Loaded query={jobs}>
          {({ jobs: all }) => (
            <Table
              label={text.jobs}
              rows={all.toSorted((a, b) => b.id - a.id).slice(0, 10)}
              keyOf={({ id }) => id}
              empty={text.none}
              columns={[
                { title: text.job, cell: ({ type, id }) => `${type}-${id}` },
                {
                  title: text.started,
                  cell: ({ created_ms }) => format.dateTime(new Date(created_ms)),
                },
                {
                  title: text.outcome,
                  cell: ({ state, error, warnings = [] }) => (
                    <span className="long-text">
                      {[text.states[state], error?.message, ...warnings].filter(Boolean).join(': ')}
                    </span>
                  ),
                },
              ]}
            />
          )}
        </Loaded>
      </Pane>
      {isRestoring && <RestoreDialog onClose={() => setRestoring(false)} />}
    </>
  );
}

function Periods({ lastMs }: { readonly lastMs: number | undefined }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const list = useResponse<Target>(path);
  const { refetch } = list;
  // Listing the target can be expensive, so it is repeated only after a new backup.
  useEffect(() => void refetch(), [lastMs, refetch]);
  return (
    <Pane isFlush title={text.periods} note={list.data?.target ?? ''}>
      <Loaded query={list}>
        {({ source, chains }) => (
          <Table
            label={text.periods}
            rows={chains.filter((chain) => chain.source === source).toReversed()}
            keyOf={({ name }) => name}
            empty={text.none}
            columns={[
              { title: text.from, cell: ({ from_ms }) => format.dateTime(new Date(from_ms), true) },
              { title: text.to, cell: ({ to_ms }) => format.dateTime(new Date(to_ms), true) },
              {
                title: text.backups,
                className: 'r',
                cell: ({ backups }) => format.number(backups),
              },
              { title: text.size, className: 'r', cell: ({ bytes }) => format.bytes(bytes) },
            ]}
          />
        )}
      </Loaded>
    </Pane>
  );
}

/** The page shows whole seconds. A second in which a period ends or begins stands for that exact time. */
function meantTime(typedMs: number, periods: readonly Chain[]): number {
  const bounds = periods.flatMap(({ from_ms, to_ms }) => [from_ms, to_ms]);
  return Math.max(typedMs, ...bounds.filter((ms) => ms < typedMs + 1000));
}

function RestoreDialog({ onClose }: { readonly onClose: () => void }): ReactElement {
  const text = useWords(words);
  const [form, setForm] = useState({
    namespace: currentNamespace.get(),
    collection: '',
    as: '',
    time: '',
  });
  const { namespace, collection, as, time } = form;
  const target = useResponse<Target>(path).data;
  const periods = target?.chains.filter(({ source }) => source === target.source) ?? [];
  const submit = async (): Promise<void> => {
    await change('POST', `${path}/restore`, {
      namespace,
      collection,
      ...(as && { as }),
      ...(time && { to_ms: meantTime(Date.parse(time), periods) }),
    });
    onClose();
  };
  return (
    <FormDialog
      title={text.restore}
      isReady={namespace !== '' && collection !== ''}
      onClose={onClose}
      onSubmit={submit}
    >
      <p className="dim">{text.restoreWhy}</p>
      {(['namespace', 'collection', 'as', 'time'] as const).map((name) => (
        <TextInput
          key={name}
          label={text[name]}
          {...(name === 'time' && { type: 'datetime-local', step: 1 })}
          value={form[name]}
          onChange={(value) => setForm({ ...form, [name]: value })}
        />
      ))}
    </FormDialog>
  );
}
