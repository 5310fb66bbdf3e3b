import type { JobSummary } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { DangerDialog } from '../../components/danger-dialog.tsx';
import { Pane } from '../../components/pane.tsx';
import { Table } from '../../components/table.tsx';
import { useWords } from '../../i18n/language.ts';
import { clientOf } from '../../server/client.ts';
import { useJobs } from '../../server/moves.ts';

const en = {
  title: 'Jobs',
  note: 'running ones first',
  job: 'Job',
  state: 'State',
  progress: 'Progress',
  description: 'Description',
  cancel: 'Cancel',
  loss: 'The work that the job has done so far is discarded.',
  instruction: 'Type the name of the job',
  keep: 'Keep',
  states: {
    running: 'running',
    paused: 'paused',
    stuck: 'stuck',
    done: 'done',
    failed: 'failed',
    cancelled: 'cancelled',
  },
};
const de: typeof en = {
  title: 'Aufträge',
  note: 'laufende zuerst',
  job: 'Auftrag',
  state: 'Zustand',
  progress: 'Fortschritt',
  description: 'Beschreibung',
  cancel: 'Abbrechen',
  loss: 'Die bisherige Arbeit des Auftrags wird verworfen.',
  instruction: 'Namen des Auftrags eingeben',
  keep: 'Behalten',
  states: {
    running: 'läuft',
    paused: 'pausiert',
    stuck: 'blockiert',
    done: 'fertig',
    failed: 'gescheitert',
    cancelled: 'abgebrochen',
  },
};

const endedShownMax = 10;

/** The long work of the cluster, if there is any and the user may see it. */
export function Jobs(): ReactElement | null {
  const text = useWords({ en, de });
  const { data, refetch } = useJobs();
  const [ending, setEnding] = useState<JobSummary>();
  if (data === undefined || data.jobs.length === 0) return null;
  const rows: JobSummary[] = [
    ...data.jobs.filter(({ ended }) => ended === undefined),
    ...data.jobs.filter(({ ended }) => ended !== undefined).slice(0, endedShownMax),
  ];
  const cancel = async ({ name }: JobSummary): Promise<void> => {
    await clientOf('default').request('DELETE', `/api/admin/jobs/${name}`);
    setEnding(undefined);
    await refetch();
  };
  return (
    <>
      <Pane title={text.title} count={rows.length} note={text.note} isFlush>
        <Table
          label={text.title}
          rows={rows}
          keyOf={({ name }) => name}
          columns={[
            { title: text.job, cell: ({ name }) => name },
            {
              title: text.state,
              cell: ({ state, problem }) => (
                <>
                  {text.states[state]} <span className="dim">{problem}</span>
                </>
              ),
            },
            {
              title: text.progress,
              className: 'r',
              cell: ({ progress }) => progress && `${Math.floor(100 * progress.done)} %`,
            },
            { title: text.description, className: 'wide', cell: ({ description }) => description },
            {
              cell: (row) =>
                row.is_cancellable && (
                  <button className="btn sm danger" onClick={() => setEnding(row)}>
                    {text.cancel}
                  </button>
                ),
            },
          ]}
        />
      </Pane>
      {ending !== undefined && (
        <DangerDialog
          title={`${text.cancel} ${ending.name}`}
          loss={text.loss}
          name={ending.name}
          instruction={text.instruction}
          keep={text.keep}
          onClose={() => setEnding(undefined)}
          onConfirm={() => cancel(ending)}
        />
      )}
    </>
  );
}
