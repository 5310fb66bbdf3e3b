import { useState, type FormEvent, type ReactElement } from 'react';
import { Copyable } from '../../components/copyable.tsx';
import { Facts } from '../../components/facts.tsx';
import { preview } from '../../lib/preview.ts';
import { Select, TextInput } from '../../components/inputs.tsx';
import { OtherNodes } from '../../components/other-nodes.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { Table } from '../../components/table.tsx';
import { useAudit, type AuditEntry, type AuditSearch } from '../../server/audit.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useKeys, useRowKeys } from '../../shell/keys.ts';
import { Link } from '../../routing/link.tsx';
import { Page } from '../../shell/page.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { cellOf } from '../../lib/columns.ts';

const words = {
  en: {
    title: 'Audit',
    intact: (node: number) => `The log of node ${node} is intact.`,
    changed: (node: number) => `The log of node ${node} has been tampered with.`,
    checked: (count: string) => `Entries verified against the hash chain: ${count}.`,
    entries: 'Entries',
    entry: 'Entry',
    time: 'Time',
    event: 'Event',
    who: 'User',
    what: 'Request',
    failed: 'failed',
    all: 'All events',
    search: 'Search',
    searchHint: 'Name or path',
    older: 'Older entries',
    newest: 'Newest entries',
    none: 'No entries. This log records sign-ins, denied requests, backups, and changes to permissions or the cluster.',
    verify: 'To verify the logs of all nodes from your own machine, run:',
  },
  de: {
    title: 'Audit-Log',
    intact: (node: number) => `Das Protokoll von Knoten ${node} ist unverändert.`,
    changed: (node: number) => `Das Protokoll von Knoten ${node} wurde verändert.`,
    checked: (count: string) => `Geprüfte Einträge, jeder gegen den Hash des vorigen: ${count}.`,
    entries: 'Einträge',
    entry: 'Eintrag',
    time: 'Zeit',
    event: 'Ereignis',
    who: 'Wer',
    what: 'Anfrage',
    failed: 'gescheitert',
    all: 'Alle Ereignisse',
    search: 'Suchen',
    searchHint: 'Name oder Pfad',
    older: 'Ältere Einträge',
    newest: 'Neueste Einträge',
    none: 'Keine Einträge. Hier stehen Anmeldungen, Ablehnungen, Sicherungen und Änderungen an Rechten oder am Cluster.',
    verify: 'Das prüft die Protokolle aller Knoten auf dem eigenen Rechner:',
  },
};

type Filters = Readonly<Record<'event' | 'text' | 'before', string>>;

export function AuditPage(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { query } = useAddress();
  const filters = {
    event: query.get('event') ?? '',
    text: query.get('text') ?? '',
    before: query.get('before') ?? '',
  };
  const audit = useAudit(filters);
  return (
    <Page
      title={text.title}
      keys={[
        ['/', text.search],
        ['J K', text.entry],
      ]}
    >
      <Loaded query={audit}>
        {(log) => (
          <>
            <Headline
              sentence={(log.fault === undefined ? text.intact : text.changed)(log.node)}
              detail={
                <>
                  {log.fault === undefined ? (
                    text.checked(format.number(log.checked))
                  ) : (
                    <b className="bad">{log.fault}.</b>
                  )}{' '}
                  <OtherNodes />
                </>
              }
              actions={
                <Search
                  key={filters.text}
                  log={log}
                  filters={filters}
                  onAgain={() => void audit.refetch()}
                />
              }
            />
            <Entries log={log} filters={filters} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

interface LogProps {
  readonly log: AuditSearch;
  readonly filters: Filters;
}

function Search({
  log,
  filters,
  onAgain,
}: LogProps & { readonly onAgain: () => void }): ReactElement {
  const text = useWords(words);
  const [typed, setTyped] = useState(filters.text);
  const show = (event: string): void => go(pathTo(['audit'], { event, text: typed }));
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (typed === filters.text) onAgain();
    else show(filters.event);
  };
  useKeys({ '/': () => document.querySelector<HTMLElement>('[type="search"]')?.focus() });
  return (
    <form className="row wrap" role="search" onSubmit={submit}>
      <Select
        isBare
        label={text.event}
        options={['', ...log.events]}
        names={{ '': text.all }}
        value={filters.event}
        onChange={show}
      />
      <TextInput
        isBare
        type="search"
        maxLength={256}
        label={text.searchHint}
        value={typed}
        onChange={setTyped}
      />
      <button className="btn">{text.search}</button>
    </form>
  );
}

/** The request, and whom or what it concerns if its path does not say so. */
function subjectOf({ request, change, serial_number }: AuditEntry): string {
  const named = ['name', 'user', 'collection', 'serial_number'].map((name) => cellOf(change, name));
  return (
    [request, ...named, serial_number].filter((each) => typeof each === 'string').join(' · ') || '–'
  );
}

function Entries({ log: { entries, has_more }, filters }: LogProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const asked = Number(useAddress().query.get('entry'));
  const chosen = entries.find(({ n }) => n === asked) ?? entries[0];
  const placeOf = ({ n }: AuditEntry): string =>
    pathTo(['audit'], { ...filters, entry: String(n) });
  useRowKeys(entries, chosen, placeOf);
  const pages = (
    <>
      {filters.before !== '' && (
        <Link href={pathTo(['audit'], { ...filters, before: '' })}>{text.newest}</Link>
      )}
      {has_more && (
        <Link href={pathTo(['audit'], { ...filters, before: String(entries.at(-1)!.n) })}>
          {text.older}
        </Link>
      )}
    </>
  );
  return (
    <div className="panes with-details">
      <Pane isFlush title={text.entries} actions={pages}>
        <Table
          label={text.entries}
          rows={entries}
          keyOf={({ n }) => n}
          chosen={chosen?.n}
          empty={text.none}
          columns={[
            {
              title: text.time,
              cell: (entry) => (
                <Link href={placeOf(entry)}>{format.dateTime(new Date(entry.time))}</Link>
              ),
            },
            {
              title: text.event,
              cell: ({ event, failure }) => (
                <Status
                  state={
                    failure !== undefined || /DENIED|FAILED|REFUSED|LIMITED/.test(event)
                      ? 'attention'
                      : 'fine'
                  }
                >
                  <code>{event}</code>
                  {failure !== undefined && ` ${text.failed}`}
                </Status>
              ),
            },
            {
              title: text.who,
              cell: ({ who, user }) => <bdi>{preview(who ?? user ?? '–', 30)}</bdi>,
            },
            {
              title: text.what,
              className: 'wide dim hide-s',
              cell: (entry) => <span className="long-text">{preview(subjectOf(entry), 100)}</span>,
            },
          ]}
        />
      </Pane>
      <Pane title={`${text.entry} ${chosen?.n ?? ''}`}>
        <div className="stack sticky">
          {chosen !== undefined && (
            <Facts
              facts={Object.entries(chosen).map(([name, value]) => [
                name,
                <bdi key={name} className="mono">
                  {preview(value, 2000)}
                </bdi>,
              ])}
            />
          )}
          <p className="dim">{text.verify}</p>
          <Copyable text="npx themisdb audit verify" />
        </div>
      </Pane>
    </div>
  );
}
