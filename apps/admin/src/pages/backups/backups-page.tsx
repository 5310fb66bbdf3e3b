import type { BackupStatus } from '@themisdb/protocol';
import { useEffect, useState, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { Copyable } from '../../components/copyable.tsx';
import { downloadFrom } from '../../lib/download.ts';
import { GuardedButton } from '../../components/guarded-button.tsx';
import { TextInput } from '../../components/inputs.tsx';
import { OtherNodes } from '../../components/other-nodes.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { useStore } from '../../lib/store.ts';
import { Table } from '../../components/table.tsx';
import { showToast } from '../../components/toast.tsx';
import { useAudit, type AuditSearch } from '../../server/audit.ts';
import { shellWord } from '../../server/requests.ts';
import { caller } from '../../server/session.ts';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { useResponse } from '../../server/api.ts';
import { ClusterBackups } from './cluster-backups.tsx';

const words = {
  en: {
    title: 'Backups',
    download: 'Download a backup',
    downloading: 'The browser is saving the backup',
    never: 'No backup has been taken from this node yet.',
    last: (ago: string) => `Last backup from this node: ${ago}`,
    why: 'A backup is a consistent snapshot of the whole database. Reads and writes continue while it runs.',
    taken: 'Completed backups',
    renew: 'Refresh',
    none: 'Backups appear here when they are complete.',
    ended: 'Ended',
    holds: 'Type',
    full: 'full',
    changes: 'incremental',
    who: 'Taken by',
    size: 'Size',
    took: 'Duration',
    schedule: 'Back up every hour',
    scheduleWhy:
      'With the setting backup.target, the cluster schedules its own backups. Otherwise, add this line to the crontab of a machine that can reach this server. The first backup is full; later ones are incremental.',
    folder: 'Backup folder',
    restore: 'Restore',
    restoreWhy:
      'This command writes a new data folder and does not touch the running database. You can pass a downloaded file instead of the backup folder.',
    pointInTime: 'Point in time (leave empty for the latest state)',
  },
  de: {
    title: 'Sicherungen',
    download: 'Sicherung herunterladen',
    downloading: 'Der Browser speichert die Sicherung',
    never: 'Von diesem Knoten gibt es noch keine Sicherung.',
    last: (ago: string) => `Letzte Sicherung von diesem Knoten: ${ago}`,
    why: 'Eine Sicherung ist die ganze Datenbank zu einem Zeitpunkt. Lesen und Schreiben gehen dabei weiter.',
    taken: 'Fertige Sicherungen',
    renew: 'Neu laden',
    none: 'Eine Sicherung steht hier, sobald ihre letzte Zeile gesendet ist.',
    ended: 'Beendet',
    holds: 'Enthält',
    full: 'alles',
    changes: 'Änderungen',
    who: 'Von',
    size: 'Größe',
    took: 'Dauer',
    schedule: 'Stündlich sichern',
    scheduleWhy:
      'Mit der Einstellung backup.target sichert der Cluster selbst. Sonst gehört diese Zeile in die Crontab eines Rechners, der diese Adresse erreicht. Der erste Lauf kopiert alles, spätere die Änderungen.',
    folder: 'Ordner der Sicherung',
    restore: 'Wiederherstellen',
    restoreWhy:
      'Dabei entsteht ein neuer Datenordner; die laufende Datenbank bleibt unberührt. Statt des Ordners geht auch eine heruntergeladene Datei.',
    pointInTime: 'Stand vom; leer für den neuesten',
  },
};

/** The browser does not report when a download ends, so the list is refreshed after these delays. */
const refreshDelaysMs = [1_000, 3_000, 10_000, 30_000, 120_000];

export function BackupsPage(): ReactElement {
  const text = useWords(words);
  const backups = useAudit({ event: 'BACKUP_COMPLETED', limit: '10' });
  const { refetch } = backups;
  const status = useResponse<BackupStatus>('/api/admin/backups/status', { everyMs: 3_000 });
  const [downloads, setDownloads] = useState(0);
  useEffect(() => {
    if (downloads === 0) return undefined;
    const timers = refreshDelaysMs.map((ms) => setTimeout(() => void refetch(), ms));
    return () => timers.forEach((timer) => clearTimeout(timer));
  }, [downloads, refetch]);
  const download = (): void => {
    const time = new Date().toISOString().slice(0, 16).replace(':', '');
    downloadFrom('/api/admin/backup', `themisdb-${time}.jsonl`);
    setDownloads(downloads + 1);
    showToast(text.downloading);
  };
  return (
    <Page
      title={text.title}
      actions={
        <GuardedButton needs="server:backup" className="btn main-act" onClick={download}>
          <Icon name="download" isSmall />
          <span className="sr-s">{text.download}</span>
        </GuardedButton>
      }
    >
      <Loaded query={status}>
        {(found) =>
          found.has_target ? (
            <ClusterBackups status={found} />
          ) : (
            <>
              <Loaded query={backups}>
                {({ entries }) => <Taken entries={entries} onRenew={() => void refetch()} />}
              </Loaded>
              <Commands />
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Taken({
  entries,
  onRenew,
}: Pick<AuditSearch, 'entries'> & { readonly onRenew: () => void }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const [last] = entries;
  return (
    <>
      <Headline
        sentence={last === undefined ? text.never : text.last(format.ago(new Date(last.time)))}
        detail={
          <>
            {text.why} <OtherNodes />
          </>
        }
      />
      <Pane
        isFlush
        title={text.taken}
        actions={
          <button className="btn sm" onClick={onRenew}>
            {text.renew}
          </button>
        }
      >
        <Table
          label={text.taken}
          rows={entries}
          keyOf={({ n }) => n}
          empty={text.none}
          columns={[
            {
              title: text.ended,
              cell: ({ time }) => <Status state="fine">{format.dateTime(new Date(time))}</Status>,
            },
            { title: text.holds, cell: ({ kind }) => (kind === 'full' ? text.full : text.changes) },
            { title: text.who, cell: ({ who }) => String(who) },
            { title: text.size, className: 'r', cell: ({ bytes }) => format.bytes(Number(bytes)) },
            {
              title: text.took,
              className: 'r',
              cell: ({ duration_ms }) => format.duration(Number(duration_ms)),
            },
          ]}
        />
      </Pane>
    </>
  );
}

function Commands(): ReactElement {
  const text = useWords(words);
  const [folder, setFolder] = useState('/backups/themisdb');
  const [pointInTime, setPointInTime] = useState('');
  const token = useStore(caller)?.type === 'unrestricted' ? '' : 'THEMIS_TOKEN=your-api-key ';
  const to = Number.isNaN(Date.parse(pointInTime))
    ? ''
    : ` --to ${new Date(pointInTime).toISOString()}`;
  return (
    <div className="panes halves">
      <Pane title={text.schedule}>
        <div className="stack">
          <p className="dim">{text.scheduleWhy}</p>
          <TextInput label={text.folder} value={folder} onChange={setFolder} />
          <Copyable
            text={`0 * * * * ${token}npx themisdb backup ${shellWord(folder)} --url ${location.origin}`}
          />
        </div>
      </Pane>
      <Pane title={text.restore}>
        <div className="stack">
          <p className="dim">{text.restoreWhy}</p>
          <TextInput
            label={text.pointInTime}
            type="datetime-local"
            step={1}
            value={pointInTime}
            onChange={setPointInTime}
          />
          <Copyable
            text={`npx themisdb restore ${shellWord(folder)} --data ./restored${to}\nnpx themisdb start --data ./restored`}
          />
        </div>
      </Pane>
    </div>
  );
}
